// The inputs of wrong-values.live.full.test.ts. Words such as $URL stand for the servers and files of the test.

/** For each command, a line that is valid until a wrong value is added. `--server` comes from the environment. */
export const VALID_LINES: Readonly<Record<string, string>> = {
  run: '--cluster=c --voters=a,b,c --id=a --log=$NEW',
  status: '--cluster=c',
  watch: '--cluster=c',
  dashboard: '--cluster=c --listen=0 --timeout=50ms',
  'step-down': '--cluster=c',
  drain: '--pool=p --member=m',
  trigger: '--cluster=c',
  schedules: 'pause --cluster=c',
  tune: '--cluster=c',
  log: '$NEW',
  init: '$NEW',
  kv: '--cluster=c --voters=a,b,c --id=a --dir=$NEW --serve=0',
  'kv get': 'k --endpoints=$URL',
  'kv put': 'k v --endpoints=$URL',
  'kv del': 'k --endpoints=$URL',
  'kv list': '--endpoints=$URL',
  'kv watch': '--endpoints=$URL',
  members: 'add d --cluster=c',
  groups: 'move g --copies=3 --cluster=c',
  snapshot: '',
  'force-new-cluster': '--dir=$NEW',
  demo: '',
  'snapshot save': '$NEW --cluster=c',
  'snapshot verify': '$BACKUP',
  'snapshot restore': '$BACKUP --dir=$NEW --id=a',
  voters: '--id=a --voters=a,b,c --dir=$NEW',
  'voters status': '',
  'voters remove': '--id=a',
  'voters begin-anew': '',
  'run --pool': '--pool=p --election=e',
  'status --pool': '--pool=p',
  'watch --pool': '--pool=p',
  'dashboard --pool': '--pool=p --listen=0 --timeout=20s',
  'step-down --pool': '--pool=p --member=m',
  'trigger --pool': 's --pool=p',
  'schedules --pool': 'list --pool=p',
  'demo --pool': '--pool',
};

export interface WrongValues {
  readonly values: readonly string[];
  /** Other flags, without which this one has no effect. */
  readonly with?: string;
  /** A flag of the valid line that excludes this one. */
  readonly without?: string;
  /** Limits the case to the commands that match. */
  readonly only?: RegExp;
  /** Whether the value fails the NATS connection, which some commands retry. */
  readonly isRetried?: boolean;
  /** Default 2. */
  readonly exit?: number;
  /** What the message shows, if that is not the whole value. */
  readonly shown?: string;
}

const NAMES = ['a b', 'a*'];
const TIMES = ['soon', '5', '-1s'];
const TIMER_TIMES = [...TIMES, '0ms', '999999h'];
const COUNTS = ['many', '-1', '1.5', '99999999999999999'];
const SIZES = ['big', '5', '0MiB'];
const LISTEN = ['nowhere', '127.0.0.1:99999'];
const URLS = ['nowhere', 'ftp://$TAKEN', 'http://127.0.0.1:99999'];
const HTTP = '--peers=a=http://$FREE,b=$URL/b,c=$URL/c';
const HTTPS = '--peers=a=https://$FREE,b=https://$TAKEN/b,c=https://$TAKEN/c';
const TLS = '--tlscert=$CERT --tlskey=$KEY --tlsca=$CA';
const SCHEDULE = '--schedule=@daily --schedule-store=$STORE';
const OF_CLUSTERS = /^(?!voters|drain|kv )(?!.*--pool)/;

/** A missing file is a usage error. One with unusable content fails the connection. */
const file = (rest: Omit<WrongValues, 'values'> = {}): WrongValues[] => [
  { values: ['$NEW'], ...rest },
  { values: ['$SECRET'], shown: 'not shown', ...rest },
  { values: ['$JUNK', '$FOLDER'], exit: 6, ...rest },
];
const natsFile = (other = ''): WrongValues[] =>
  file({ with: other }).map((wrong) => ({ ...wrong, isRetried: wrong.exit === 6 }));
const TLS_FILE = [
  ...natsFile(TLS).map((wrong) => ({ ...wrong, only: /^(?!kv )/ })),
  ...file({ with: `${HTTPS} ${TLS}`, only: OF_CLUSTERS }),
  ...file({ with: `--endpoints=https://$TAKEN ${TLS}`, only: /^kv / }),
];
const SERVED_FILE = file({ with: '--serve-cert=$CERT --serve-key=$KEY', exit: 2 });
const login = (other = ''): WrongValues[] => [
  { values: ['$SECRET'], with: `--server=$LOCKED ${other}`, exit: 6, isRetried: true, shown: '' },
];

/** By the name of the flag. Switches need no entry: any value is wrong for them. */
export const WRONG_VALUES: Readonly<Record<string, readonly WrongValues[]>> = {
  cluster: [{ values: NAMES }],
  voters: [{ values: NAMES }, { values: ['a,a'], shown: '"a"' }],
  id: [{ values: NAMES }, { values: ['unlisted'], only: /^(run|kv|voters)$/ }],
  pool: [{ values: NAMES }],
  election: [{ values: NAMES }],
  member: [{ values: NAMES }],
  to: [{ values: NAMES }],
  from: [{ values: NAMES }],
  group: [{ values: ['a\tb'], shown: '"a\\tb"' }],
  hosts: [{ values: NAMES, without: 'copies' }],
  copies: [{ values: [...COUNTS, '2'] }],
  bucket: [{ values: [...NAMES, 'a.b'], with: '--jetstream' }],
  'js-domain': [{ values: NAMES, with: '--jetstream' }],
  'js-api-prefix': [{ values: NAMES, with: '--jetstream' }],
  postgres: [{ values: ['$SECRET', 'postgres://me:#$SECRET@127.0.0.1:1'], shown: '' }],
  'postgres-schema': [{ values: ['x'.repeat(64)], with: '--postgres=postgres://$TAKEN' }],
  'allow-host': [{ values: NAMES }],
  'tls-members': [{ values: ['a b', '**'], with: `${HTTPS} ${TLS}` }],

  size: [{ values: [...COUNTS, '0'], without: 'voters' }],
  priority: [{ values: [...COUNTS, '256'] }],
  'first-term': [{ values: [...COUNTS, '0'] }],
  shards: [{ values: [...COUNTS, '0'] }],
  'keep-snapshots': [{ values: [...COUNTS, '0'] }],
  'max-size': [{ values: SIZES }],
  'history-size': [{ values: SIZES }],
  ttl: [{ values: [...TIMES, '0ms', '3651d'] }],
  'if-version': [{ values: COUNTS }],
  after: [{ values: COUNTS }],
  'initial-cluster-state': [{ values: ['exists', 'true'] }],
  reads: [{ values: ['fast'] }],
  timings: [{ values: ['fast', 'constructor'] }],
  'on-exit': [{ values: ['never'] }],

  at: [{ values: ['yesterday', '2024-01-01T03:00:00', '2024-02-30T03:00:00Z'] }],
  timeout: [{ values: TIMER_TIMES }],
  interval: [{ values: [...TIMES, '1ms'] }],
  for: [{ values: TIMES }],
  grace: [{ values: [...TIMES, '999999h'] }],
  'warn-before': [{ values: TIMER_TIMES }],
  'kill-before': [{ values: TIMER_TIMES }],
  'election-timeout-min': [{ values: [...TIMER_TIMES, '50ms'] }],
  'election-timeout-max': [{ values: [...TIMER_TIMES, '50ms'] }],
  'heartbeat-interval': [{ values: [...TIMER_TIMES, '10s'] }],
  promise: [
    { values: TIMER_TIMES, only: /^voters/ },
    { values: TIMER_TIMES, with: '--jetstream', only: /^run/ },
  ],

  schedule: [{ values: ['nightly', '61 * * * *', '0 0 30 2 *', '0 10 * * ? *', '0 0 9 ? * 2'], with: SCHEDULE }],
  timezone: [{ values: ['Mars/Olympus', 'BST'], with: SCHEDULE }],
  missed: [{ values: ['some'], with: SCHEDULE }],
  interrupted: [{ values: ['some'], with: SCHEDULE }],
  'catch-up': [{ values: [...TIMES, '0ms'], with: SCHEDULE }],
  'max-attempts': [{ values: [...COUNTS, '0'], with: SCHEDULE }],
  retries: [{ values: [...COUNTS, '1001'], with: SCHEDULE }],
  'retry-delay': [{ values: [...TIMES, '0ms'], with: `${SCHEDULE} --retries=1` }],
  'run-timeout': [{ values: [...TIMES, '0ms'], with: SCHEDULE }],
  'schedule-store': [{ values: ['$NEW', '$JUNK', '$FOLDER'], with: SCHEDULE }],

  log: [{ values: ['$FOLDER', '$JUNK', '$JUNK/below'], exit: 7 }],
  dir: [{ values: ['$JUNK', '$JUNK/below'], exit: 7 }],

  metrics: [{ values: [...LISTEN, '$TAKEN'] }],
  http: [{ values: [...LISTEN, '$TAKEN'] }],
  serve: [{ values: [...LISTEN, '$TAKEN'] }],
  listen: [
    { values: [...LISTEN, '$TAKEN'], only: /^dashboard/ },
    { values: [...LISTEN, '127.0.0.1:0'], with: HTTP, only: /^(run|kv)$/ },
    { values: ['$TAKEN'], with: HTTP, only: /^(run|kv)$/, exit: 6 },
  ],
  server: [
    // Not shown, since the second of these cannot be told from nats://user:password.
    { values: ['nats://127.0.0.1:99999', 'nats://127.0.0.1:port'], shown: '' },
    { values: ['nats://me:$SECRET@127.0.0.1:99999'], shown: '' },
  ],
  peers: [
    { values: ['nowhere', '$URL'] },
    { values: ['a=ftp://$TAKEN', 'a=ftp://me:$SECRET@$TAKEN'], shown: '$TAKEN' },
    { values: ['a*=$URL'], shown: 'a*' },
    { values: ['a=$URL'], with: TLS },
    { values: ['a=grpc://$TAKEN/path'] },
  ],
  endpoints: [{ values: [...URLS, 'grpc://$TAKEN/path'] }, { values: ['$URL'], with: TLS, only: /^(?!kv )/ }],
  address: [
    { values: URLS, with: HTTP },
    { values: ['http://me:$SECRET@$TAKEN'], only: /^kv/, shown: '$TAKEN' },
  ],
  join: [
    { values: URLS, with: '--address=http://$FREE' },
    { values: ['http://me:$SECRET@$TAKEN'], with: '--address=http://$FREE', shown: '$TAKEN' },
  ],
  prefix: [{ values: ['cluster', 'cluster/', '/cluster/', '/a b'], with: HTTP }],

  context: [{ values: ['missing', 'a/b', '$JUNK'] }],
  user: login(),
  password: login('--user=me'),
  token: login(),
  creds: natsFile(),
  nkey: natsFile(),
  tlscert: TLS_FILE,
  tlskey: TLS_FILE,
  tlsca: TLS_FILE,
  'serve-cert': SERVED_FILE,
  'serve-key': SERVED_FILE,
  'client-ca': SERVED_FILE,
  'secret-file': file({ with: HTTP }),
  'token-file': file({ exit: 2 }),
};
