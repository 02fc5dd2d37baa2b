import { Console } from 'node:console';
import {
  directCause,
  fullCauseText,
  GraftError,
  type GraftErrorCode,
  isError,
  MAX_CAUSES,
  rawMessage,
} from '../base/errors.ts';
import { describe } from '../base/names.ts';
import { printableStack, redacted, redactedStack } from '../base/printable.ts';

/** The part of a logger that is used here. `console` has it, and so have the loggers of pino and winston. */
export interface LoggerLike {
  debug(first: unknown, second?: unknown): void;
  info(first: unknown, second?: unknown): void;
  warn(first: unknown, second?: unknown): void;
  error(first: unknown, second?: unknown): void;
}

/** A logger that has `log` in place of `info`, like the `Logger` of NestJS. */
export interface NestLogger extends Omit<LoggerLike, 'info'> {
  log(message: unknown): void;
}

export type LogLevel = keyof LoggerLike;

/** Writes one line. `fields` holds the same facts as structured data. */
export type WriteLine = (level: LogLevel, text: string, fields: object) => void;

const LEVELS = ['debug', 'info', 'warn', 'error'] as const;

/** Errors in the user's code, which are logged with their stack trace. */
const USER_CODE_ERRORS: ReadonlySet<GraftErrorCode> = new Set(['HANDLER_FAILED', 'WORK_FAILED']);

/**
 * Adapts to the calling convention of `logger`.
 *
 * - A console gets only the message. It would print the fields over several lines, and they add nothing for a reader.
 * - So does the logger of NestJS, which would take the fields for another message, or for a stack trace.
 * - pino gets the fields first, since it drops fields that follow the message. It is recognised by `bindings()`.
 * - All others get the fields after the message.
 *
 * @throws GraftError `INVALID_OPTION` if a method is missing.
 */
export function lineWriter(logger: LoggerLike | NestLogger): WriteLine {
  if (typeof logger !== 'object' || logger === null) {
    throw new GraftError('INVALID_OPTION', `logger is ${describe(logger)}: give console, or pino()`);
  }
  for (const level of LEVELS) {
    if (typeof Reflect.get(logger, level === 'info' && isNestLogger(logger) ? 'log' : level) === 'function') continue;
    throw new GraftError('INVALID_OPTION', `logger has no method ${level}: give console, or pino()`);
  }
  if (isNestLogger(logger)) {
    return (level, text, fields) => logger[level === 'info' ? 'log' : level](text + stackOf(fields));
  }
  if (logger instanceof Console) return (level, text, fields) => logger[level](text + stackOf(fields));
  if (typeof Reflect.get(logger, 'bindings') === 'function') {
    return (level, text, fields) => logger[level](redactedFields(fields), text);
  }
  return (level, text, fields) => logger[level](text, redactedFields(fields));
}

function isNestLogger(logger: LoggerLike | NestLogger): logger is NestLogger {
  return Reflect.get(logger, 'info') === undefined && 'log' in logger;
}

function stackOf(fields: object): string {
  const error: unknown = 'err' in fields ? fields.err : undefined;
  if (!(error instanceof GraftError) || !USER_CODE_ERRORS.has(error.code) || !isError(error.cause)) return '';
  return `\n${printableStack(error.cause)}`;
}

/** Loggers such as pino print the message and stack of every cause of `err`. Listeners still get the original. */
function redactedFields(fields: object): object {
  const error: unknown = 'err' in fields ? fields.err : undefined;
  if (!(error instanceof GraftError)) return fields;
  const cause = redactedCause(error.cause, { remaining: MAX_CAUSES });
  if (cause === error.cause) return fields;
  const err = Object.defineProperties(new GraftError(error.code, error.message, { cause }), {
    ...Object.getOwnPropertyDescriptors(error),
    stack: { value: error.stack, writable: true },
    cause: { value: cause },
  });
  return { ...fields, err };
}

/** Returns `cause` itself if there is nothing to redact. A copy omits other strings and objects, which tend to repeat the message. */
function redactedCause(cause: unknown, budget: { remaining: number }): unknown {
  if (typeof cause === 'string') return redacted(cause);
  if (typeof cause !== 'object' || cause === null) return cause;
  if (budget.remaining-- <= 0) return undefined;
  try {
    const { name = 'Error', code, message = '', stack = '', errors } = Object(cause);
    const inner = directCause(cause);
    const members: readonly unknown[] = Array.isArray(errors) ? errors : [];
    const copy = new Error(redacted(rawMessage(message)), { cause: redactedCause(inner, budget) });
    copy.stack = redactedStack({ name, message, stack }).join('');
    const kept = members.slice(0, MAX_CAUSES).map((each) => redactedCause(each, budget));
    const isSame = copy.message === message && copy.stack === stack && copy.cause === inner;
    if (isSame && members.every((each, index) => each === kept[index])) return cause;
    const plain = Object.entries(cause).filter(([, value]) => typeof value === 'number' || typeof value === 'boolean');
    return Object.assign(copy, Object.fromEntries(plain), { name, code }, kept.length > 0 && { errors: kept });
  } catch {
    return fullCauseText(cause);
  }
}
