/**
 * How long each trouble lasts, in milliseconds: two seconds, so that all of them pass within a minute or two. With
 * GRAFT_TROUBLE_SECONDS=10, they last for as long as people take to notice.
 */
export const TROUBLE_MS = Number(process.env['GRAFT_TROUBLE_SECONDS'] ?? 2) * 1_000;

/** Within this time after the end of a trouble everything has to be as it was. Milliseconds; a busy machine needs some. */
export const LIMIT_MS = 60_000;
