// The names in the pages that no vocabulary has. An entry that no page needs fails the test.
const BY_ORIGIN = {
  JavaScript:
    '#private AsyncIterable Omit Pick await false implements import instanceof keyof null stack switch toJSON() true using yield',
  'Node.js': `AbortError Buffer ERR_MODULE_NOT_FOUND ExperimentalWarning NODE_OPTIONS UV_THREADPOOL_SIZE dns.lookup execFileSync fetch
    perf_hooks.monitorEventLoopDelay() process.env process.on process.on() requestCert signal.throwIfAborted() vm.measureMemory()`,
  'npm, TypeScript and bundlers': '--external --format -g allowScripts commonjs esnext node16 nodenext prepare',
  'operating systems and supervisors': `--init CAP_DAC_OVERRIDE CAP_FOWNER EACCES ENOTEMPTY F_FULLFSYNC NO_COLOR ReadWritePaths
    TMPDIR chown http_proxy kill_timeout localhost maxslewrate mv nohup`,
  HTTP: 'Authorization DELETE ETag HEAD Link PATCH PUT Via connection non_idempotent',
  gRPC: 'Check NOT_SERVING SERVING ServerCredentials.createSsl() Watch forceShutdown grpc.health.v1.Health tryShutdown',
  NATS: `STREAM.MSG.GET ackAck() allow_responses credsAuthenticator() domain handshake_first max_bytes max_deliver max_subscriptions nsc
    response_type sync_interval tls_first urls`,
  Kubernetes: 'LeaseDuration OnDelete OrderedReady emptyDir preStop volumeClaimTemplates',
  Prometheus: 'PodMonitor __meta_kubernetes_namespace namespace rule_files static_configs',
  'Go graft, croner and SQL': 'BIGINT Cron Cron() CurrentState GrantVote',
  SQLite: `ATTACH BEGIN COMMIT CURRENT_TIMESTAMP RAISE() REINDEX ROLLBACK SQLITE_TMPDIR VACUUM datetime() dbstat graft_migrations last_insert_rowid()
    localtime now randomblob() sqlite_version() state.db unhex() unixepoch() utc`,
  'units and time zones': 'EST GiB KiB MiB UTC',
  'examples and placeholders': `DIR.SUFFIX FILE.RANDOM.part SCHEDULE _ a.old acme.com applyBatch applyBatch() attempts b c com handle
    largest log.old order.seq orders.eu password poll snapshots tenant.acme tenant.acme.com url x x.b`,
  'ours, but described as removed or internal': 'BucketDriver VoteRequest.leadershipTransfer d0ad369 d0b6a89',
  'ours, in input or output that has no public type': `CRON_TZ Graft GraftPoolSchedule GraftWarning HEIR TZ addresses current err err.cause exit isCurrent periods
    reigns rejects replica.map show stay transport ttl yes`,
};

export const EXCEPTIONS: readonly string[] = Object.values(BY_ORIGIN).join(' ').split(/\s+/);
