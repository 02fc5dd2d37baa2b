// The parts of @grpc/grpc-js that the driver uses, so that it compiles and loads without that package and its types.
import { GraftError } from '../../base/errors.ts';
import { importFailure } from '../../base/optional-packages.ts';

/** A `grpc.Server`. */
export interface GrpcServerLike {
  addService(service: object, implementation: object): void;
  removeService(service: object): void;
}

/** The module `@grpc/grpc-js`. */
export interface GrpcLike {
  readonly Server: new (
    options: object,
  ) => GrpcServerLike & {
    createConnectionInjector(credentials: object): { injectConnection(connection: object): void };
  };
  readonly ServerCredentials: { createInsecure(): object };
}

/**
 * @param importModule replaces `import` in tests.
 * @throws GraftError `DRIVER_FAILED` when the package is missing, does not load, or is too old.
 */
export async function importGrpc(importModule?: (name: string) => Promise<unknown>): Promise<GrpcLike> {
  let module: unknown;
  try {
    // Written as a literal so that bundlers can follow it.
    module = await (importModule === undefined ? import('@grpc/grpc-js' as string) : importModule('@grpc/grpc-js'));
  } catch (cause) {
    throw importFailure('DRIVER_FAILED', 'the gRPC server', '@grpc/grpc-js', cause);
  }
  // Some bundlers expose a CommonJS package only as the default export.
  const grpc = [module, Object(module).default].find(isGrpc);
  if (grpc !== undefined) return grpc;
  throw new GraftError('DRIVER_FAILED', 'the installed @grpc/grpc-js is too old: npm install @grpc/grpc-js@1.14');
}

/** Both methods are needed for a listener of our own, and for the certificate of a caller. */
export function isGrpc(module: unknown): module is GrpcLike {
  const { Server, ServerInterceptingCall } = Object(module);
  return [Server?.prototype?.createConnectionInjector, ServerInterceptingCall?.prototype?.getAuthContext].every(
    (method) => typeof method === 'function',
  );
}
