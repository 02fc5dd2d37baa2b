// With NODE_EXTRA_CA_CERTS, which machines behind a proxy often have, Node.js parses all root certificates at every start.
// That costs more than the rest of the start, and the tests start thousands of processes that only use local servers.
// So the variable has another name while tests run, and the few downloads among them get it back.

/**
 * @param {NodeJS.ProcessEnv} env
 * @returns {NodeJS.ProcessEnv} the environment for tests.
 */
export function withoutExtraCertificates({ NODE_EXTRA_CA_CERTS, ...env }) {
  return { GRAFT_EXTRA_CA_CERTS: NODE_EXTRA_CA_CERTS, ...env };
}

/**
 * @param {NodeJS.ProcessEnv} env
 * @returns {NodeJS.ProcessEnv} the environment for a package manager.
 */
export function withExtraCertificates({ GRAFT_EXTRA_CA_CERTS, ...env }) {
  return { NODE_EXTRA_CA_CERTS: GRAFT_EXTRA_CA_CERTS, ...env };
}
