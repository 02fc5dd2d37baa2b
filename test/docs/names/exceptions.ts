// The names in the pages that no vocabulary has. An entry that no page needs fails the test.
const BY_ORIGIN = {
  JavaScript: 'await false import null true using yield',
  'Node.js': `AbortError AsyncLocalStorage Buffer.compare ERR_MODULE_NOT_FOUND ExperimentalWarning UV_THREADPOOL_SIZE execFileSync fetch process.env
    process.on() process.once() requestCert`,
  'npm, TypeScript and bundlers': `--allow-git --external --format -g EALLOWGIT ERR_PNPM_GIT_DEP_PREPARE_NOT_ALLOWED allowScripts
    commonjs esnext node16 nodenext onlyBuiltDependencies prepare`,
  'operating systems and supervisors': `--init -i CAP_DAC_OVERRIDE CAP_FOWNER F_FULLFSYNC ReadWritePaths TMPDIR maxslewrate mv
    nohup ps`,
  HTTP: 'Authorization DELETE ETag HEAD Link PATCH PUT',
  TLS: 'CERT_HAS_EXPIRED clientAuth serverAuth socket.authorizationError tlsClientError',
  gRPC: 'ServerCredentials.createSsl() forceShutdown tryShutdown',
  NATS: `STREAM.MSG.GET allow_responses credsAuthenticator() domain handshake_first max_subscriptions response_type sync_interval tls_first
    tls.handshakeFirst urls`,
  'PostgreSQL, pg and PgBouncer': `NODE_PG_FORCE_NATIVE TRUNCATE connectionTimeoutMillis onConnect
    pg.Client public server_login_retry synchronous_commit`,
  'Next.js': 'NEXT_MANUAL_SIG_HANDLE',
  NestJS: 'Logger',
  Jest: 'jest.useFakeTimers()',
  Kubernetes: 'LeaseDuration emptyDir failureThreshold',
  Prometheus: 'PodMonitor __meta_kubernetes_namespace rule_files static_configs',
  'croner and SQL': 'BIGINT Cron Cron() croner',
  'time zones': 'BST EST PST',
  'Go graft': `AsyncError Close ClusterInfo CurrentState CurrentTerm() ErrClusterName ErrClusterSize ErrHandlerReq ErrLogCorrupt
    ErrLogNoExist ErrLogNoState ErrLogReq ErrRpcDriverReq GrantVote HeartBeat Init Leader() New() NewChanHandler() NewMockRpc()
    NewChanHandlerWithStateMachine NewNatsRpc() NewNatsRpcFromConn() RPCDriver RequestVote SendVoteResponse`,
  SQLite: `ANALYZE ATTACH BEGIN COMMIT CURRENT_TIMESTAMP RAISE() REINDEX ROLLBACK SQLITE_TMPDIR VACUUM datetime() dbstat graft_migrations last_insert_rowid()
    localtime now randomblob() sqlite_version() state.db unixepoch() utc INTEGER pragma_table_info`,
  'drizzle, and code in the SQLite guide':
    'blob db.batch() error.cause.code migrations.slice() query.toSQL() randomUUID() select super.execute()',
  'units and time zones': 'UTC',
  'examples and placeholders':
    'Acme BACKUP_DIR BACKUP_PORT DATABASE_URL DIR.SUFFIX FILE.RANDOM.part LAST_COMMAND_FILE NAME NAME.ID SKIP_COMMANDS VOTERS _ acme acme.com b c log.old orders.eu x x.b',
  'mistakes that are refused': 'grantVotes onStateChange',
  'ours, in input or output that has no public type':
    'CRON_TZ GraftPoolSchedule GraftWarning TZ blocked current err graft_keys graft_messages manual ok rejects ttl unknown yes',
};

export const EXCEPTIONS: readonly string[] = Object.values(BY_ORIGIN).join(' ').split(/\s+/);
