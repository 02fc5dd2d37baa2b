// Builds the Go programs that the interop tests need: the newest nats-server, the same with a clock that can be set,
// `frames`, `histories`, grpcurl and a gRPC client. Their versions are in the go.mod files of test/verification/interop,
// and they go into .cache/bin. As a command, it prints the path of the nats-server, and exits
// with code 3 if there is no Go toolchain. It may import only modules of Node itself.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const project = join(import.meta.dirname, '../..');
const module = join(project, 'test/verification/interop/go');
const grpcModule = join(project, 'test/verification/interop/grpc');
const target = join(project, '.cache/bin');
const suffix = process.platform === 'win32' ? '.exe' : '';

/** The exit code of a script if Go is missing, which tells that case from a failed test. */
export const NO_GO_EXIT_CODE = 3;

/** Thrown if Go is missing or too old. */
export class NoGoToolchain extends Error {}

/**
 * Builds the two small programs, which check our messages and our linearizability checker.
 * @returns their paths.
 * @throws the same as {@link buildInterop}.
 */
export function buildCheckers() {
  checkGo();
  mkdirSync(target, { recursive: true });
  return { frames: build('frames', './frames'), histories: build('histories', './histories') };
}

/**
 * Builds all programs.
 * @returns their paths, and the version of the nats-server.
 * @throws NoGoToolchain; an Error when a build fails.
 */
export function buildInterop() {
  const { frames, histories } = buildCheckers();
  const natsServer = build('nats-server-newest', 'github.com/nats-io/nats-server/v2');
  const clockServer = build('nats-server-clock', 'github.com/nats-io/nats-server/v2', {
    options: ['-overlay', clockOverlay()],
  });
  const { stdout } = spawnSync(natsServer, ['--version'], { encoding: 'utf8' });
  return {
    natsServer,
    clockServer,
    frames,
    histories,
    version: /nats-server: v(\S+)/.exec(stdout)?.[1],
    ...buildGrpcClients(),
  };
}

/** Generates Go code from proto/, as a user would with protoc, and builds the clients. */
function buildGrpcClients() {
  const where = { cwd: grpcModule };
  const plugins = [
    build('protoc-gen-go', 'google.golang.org/protobuf/cmd/protoc-gen-go', where),
    build('protoc-gen-go-grpc', 'google.golang.org/grpc/cmd/protoc-gen-go-grpc', where),
  ];
  rmSync(join(grpcModule, 'proto'), { recursive: true, force: true });
  const args = [join(project, 'proto'), ...plugins];
  const { status, stderr } = spawnSync(build('generate', './generate', where), args, { ...where, encoding: 'utf8' });
  if (status !== 0) throw new Error(`no Go code can be generated from proto/: ${stderr}`);
  return {
    grpcClient: build('grpc-client', './client', where),
    grpcurl: build('grpcurl', 'github.com/fullstorydev/grpcurl/cmd/grpcurl', where),
  };
}

/**
 * Returns the file by which Go builds a program whose clock is ahead by CLOCK_AHEAD_S seconds. Go programs ask the kernel
 * themselves, so libfaketime cannot set their clocks.
 */
function clockOverlay() {
  const { stdout } = spawnSync('go', ['env', 'GOROOT'], { cwd: module, encoding: 'utf8' });
  const original = join(stdout.trim(), 'src/time');
  const source = readFileSync(join(original, 'time.go'), 'utf8');
  const changed = source.replace(/(func Now\(\) Time \{\n\tsec, nsec, mono := \w+\(\)\n)/, '$1\tsec += clockAhead\n');
  if (changed === source) throw new Error(`time.Now() has changed in this version of Go: see ${original}/time.go`);
  const [now, overlay] = ['time.go', 'overlay.json'].map((name) => join(target, name));
  writeFileSync(now, changed);
  const replaced = {
    [join(original, 'time.go')]: now,
    [join(original, 'clock_ahead.go')]: join(module, 'clock/clock_ahead.go'),
  };
  writeFileSync(overlay, JSON.stringify({ Replace: replaced }));
  return overlay;
}

function checkGo() {
  const [, needed] = /^go (\S+)$/m.exec(readFileSync(join(module, 'go.mod'), 'utf8'));
  const advice = `the interop tests need Go ${needed} or newer (https://go.dev/dl). Everything else runs without it.`;
  const { status, stdout } = spawnSync('go', ['env', 'GOVERSION'], { cwd: project, encoding: 'utf8' });
  if (status !== 0) throw new NoGoToolchain(`There is no Go toolchain here: ${advice}`);
  const found = stdout.trim().replace(/^go/, '');
  if (isOlder(found, needed)) throw new NoGoToolchain(`Go here is ${found}: ${advice}`);
}

function isOlder(version, than) {
  const [a, b] = [version, than].map((text) => text.split('.').map((part) => Number.parseInt(part, 10)));
  const at = b.findIndex((part, index) => part !== (a[index] ?? 0));
  return at !== -1 && (a[at] ?? 0) < b[at];
}

function build(name, source, { options = [], cwd = module } = {}) {
  const path = join(target, `${name}${suffix}`);
  const { status } = spawnSync('go', ['build', ...options, '-mod=readonly', '-buildvcs=false', '-o', path, source], {
    cwd,
    // No C compiler is needed, and a Go workspace of the user must not change the versions.
    env: { ...process.env, CGO_ENABLED: '0', GOWORK: 'off' },
    // Go's own output goes to stderr, since stdout carries the path.
    stdio: ['ignore', process.stderr, process.stderr],
  });
  if (status !== 0) throw new Error(`go build ${source} failed: see above. Is the Go module proxy reachable?`);
  return path;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  try {
    console.log(buildInterop().natsServer);
  } catch (error) {
    console.error(error.message);
    process.exitCode = error instanceof NoGoToolchain ? NO_GO_EXIT_CODE : 1;
  }
}
