// `node:http` and `node:https`, loaded on first use. An `import` of node:http reads all its getters, one of which loads
// undici and costs every process tens of milliseconds.

export function nodeHttp(): typeof import('node:http') {
  return process.getBuiltinModule('node:http');
}

export function nodeHttps(): typeof import('node:https') {
  return process.getBuiltinModule('node:https');
}
