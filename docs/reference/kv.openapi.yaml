openapi: 3.1.0
info:
  title: graft kv
  version: "1"
  description: |
    A replicated map of strings. Any node serves every request. docs/reference/kv.md explains its guarantees, and the limits on data and connections.

    There are three departures from RFC 9110: a new key gets 200, a conditional `DELETE` of a missing key can get 412, and `If-Match`
    accepts the weak `W/"7"` that a compressing gateway makes of an ETag, since a version names exactly one value.

    Each node limits its listings, streams and buffers:

    | limit | value | beyond it |
    |---|---|---|
    | concurrent listings | 128, and at most a quarter of the connections | `BUSY` |
    | concurrent change streams | three quarters of the connections, less the listings | `BUSY` |
    | change streams that are sending their first listing | as many as listings | the others wait |
    | request bodies that are being received, and batches in progress with 4 KiB more for each call | 64 MiB | `BUSY` |
    | values in the response to a batch | 16,384 characters for each string, and 1 MiB and one line in all; none while slow readers are at their limit | those reads get `COMMAND_TOO_LARGE`: repeat them with `GET` |
    | responses that wait for slow readers | 64 MiB | streams pause, and reading a value of over 4,096 characters gets `BUSY`. After a second, the slowest readers are disconnected |
    | lag of a change stream | `--history-size` | it ends with `VERSION_TOO_OLD`, or without `since` with `CHANGES_MISSED` |
    | keys that change when the node loads a snapshot, for a stream without `since` | 10,000 | it ends with `CHANGES_MISSED` |
    | old values kept for a listing | an eighth of `--max-size`, at least 1 MiB | `/changes` ends with `CHANGES_MISSED`; `/kv` sends a `VERSION_TOO_OLD` line and breaks the connection |

    A listing shows the map as it was when the request began, so the node keeps the values that are overwritten or deleted during the download.
    If the node loads a snapshot meanwhile, the whole old map counts toward that limit.

    A slow reader holds 64 KiB and one line. Idle connections close after 30 to 60 s, or after 5 s if they have sent no request.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers:
  - url: http://127.0.0.1:7500
    description: The address in --serve.
  - url: https://127.0.0.1:7500
    description: The same with --serve-cert.
security:
  - token: []
  - certificate: []
  - { token: [], certificate: [] }
  - {}
paths:
  /kv/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: 1 to 1024 bytes of UTF-8, percent-encoded. A slash may be written as it is.
        schema: { $ref: "#/components/schemas/Key" }
      - $ref: "#/components/parameters/IfMatch"
      - $ref: "#/components/parameters/IfNoneMatch"
    get:
      operationId: getValue
      summary: Reads a value. The read is linearizable unless it is stale.
      parameters:
        - $ref: "#/components/parameters/Stale"
      responses:
        "200":
          description: The value.
          headers:
            graft-fence: { $ref: "#/components/headers/Fence" }
            graft-leader: { $ref: "#/components/headers/Leader" }
            ETag: { $ref: "#/components/headers/ETag" }
            graft-expires-at-ms: { $ref: "#/components/headers/ExpiresAt" }
            graft-unapplied-entries: { $ref: "#/components/headers/Unapplied" }
          content:
            text/plain:
              schema: { type: string }
            application/json:
              schema: { $ref: "#/components/schemas/Value" }
        "304": { $ref: "#/components/responses/NotModified" }
        "404": { $ref: "#/components/responses/NoSuchKey" }
        "412": { $ref: "#/components/responses/ConditionFailed" }
        default: { $ref: "#/components/responses/Error" }
    head:
      operationId: getVersion
      summary: Reads only the version.
      parameters:
        - $ref: "#/components/parameters/Stale"
      responses:
        "200":
          description: The key exists.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            graft-expires-at-ms: { $ref: "#/components/headers/ExpiresAt" }
            graft-unapplied-entries: { $ref: "#/components/headers/Unapplied" }
        "304": { $ref: "#/components/responses/NotModified" }
        default: { $ref: "#/components/responses/ErrorWithoutBody" }
    put:
      operationId: setValue
      summary: Stores a value, and responds when a majority has it on disk.
      parameters:
        - { name: ttl, in: query, description: Without it the key never expires., schema: { $ref: "#/components/schemas/Ttl" } }
        - $ref: "#/components/parameters/WriteId"
      requestBody:
        description: Up to 128 KiB of UTF-8, stored as it is, whatever the Content-Type. Content-Range is rejected.
        content:
          text/plain:
            schema: { type: string }
      responses:
        "200": { $ref: "#/components/responses/Stored" }
        "412": { $ref: "#/components/responses/ConditionFailed" }
        "504": { $ref: "#/components/responses/OutcomeUnknown" }
        default: { $ref: "#/components/responses/Error" }
    patch:
      operationId: renewValue
      summary: Gives a key a new lifetime. Its value and version stay.
      parameters:
        - { name: ttl, in: query, required: true, schema: { $ref: "#/components/schemas/Ttl" } }
        - $ref: "#/components/parameters/WriteId"
      responses:
        "200": { $ref: "#/components/responses/Stored" }
        "404": { $ref: "#/components/responses/NoSuchKey" }
        "412": { $ref: "#/components/responses/ConditionFailed" }
        "504": { $ref: "#/components/responses/OutcomeUnknown" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteValue
      summary: Removes a key.
      parameters:
        - $ref: "#/components/parameters/WriteId"
      responses:
        "200":
          description: The key is removed.
          content:
            application/json:
              schema:
                type: object
                required: [key]
                properties:
                  key: { type: string }
        "404": { $ref: "#/components/responses/NoSuchKey" }
        "412": { $ref: "#/components/responses/ConditionFailed" }
        "504": { $ref: "#/components/responses/OutcomeUnknown" }
        default: { $ref: "#/components/responses/Error" }
  /txn:
    post:
      operationId: transact
      summary: Makes all writes if all conditions hold, and otherwise none. Or carries out a batch of independent calls.
      description: |
        A body with `batch` is not a transaction. Its calls run concurrently, in any order, and each succeeds or fails alone, also if
        it is invalid. `get` stands for `GET /kv/{key}`, and `write` for `PUT` or `DELETE`. For a condition, use `transaction`.

        ```json
        {"batch": [{"write": {"key": "a", "value": "1"}}, {"get": "b"}]}
        ```

        The response has one line for each call, which is sent as soon as that call has ended:

        ```text
        {"index":1,"status":404,"error":"NO_SUCH_KEY","message":"there is no key \"b\""}
        {"index":0,"status":200,"version":538100702}
        ```

        A write whose line never arrives may have been applied, so give each call its own `id` if you want to repeat it. If the node
        rejects the request as a whole, no call was applied.

        A node that takes batches has the header `graft-batch: 1` in its responses. Releases 0.3 to 0.5 reject a batch with `BAD_REQUEST`,
        and earlier ones with `NO_SUCH_ROUTE`. Send its calls one by one then.
      requestBody:
        required: true
        description: Up to 800 KiB, whatever the Content-Type.
        content:
          application/json:
            schema:
              oneOf:
                - $ref: "#/components/schemas/Transaction"
                - $ref: "#/components/schemas/Batch"
      responses:
        "200":
          description: The version of every key that the transaction has set, or the results of a batch.
          headers:
            graft-batch: { description: The node takes batches., schema: { type: string, const: "1" } }
          content:
            application/x-ndjson:
              schema: { $ref: "#/components/schemas/BatchResult" }
            application/json:
              schema: { type: object, required: [version], properties: { version: { $ref: "#/components/schemas/Version" } } }
        "412": { $ref: "#/components/responses/ConditionFailed" }
        "504": { $ref: "#/components/responses/OutcomeUnknown" }
        default: { $ref: "#/components/responses/Error" }
  /kv:
    parameters:
      - { name: limit, in: query, description: Without it all keys are listed., schema: { type: integer, minimum: 1, maximum: 10000 } }
      - { name: after, in: query, description: Only keys after this one. An unescaped + is a space., schema: { type: string } }
      - $ref: "#/components/parameters/Prefix"
      - $ref: "#/components/parameters/Stale"
    get:
      operationId: listValues
      summary: Lists the values consistently, in the order of the keys' UTF-16 code units.
      description: >-
        A ReplicatedMap that is a member of the cluster can store keys that do not fit in a URL. Since the last key of a page
        goes into the URL of the next, a page that would end with such a key continues beyond its limit.
      responses:
        "200":
          description: One JSON object per line. The schema describes a line. After an error the connection is broken.
          headers:
            graft-version: { $ref: "#/components/headers/MapVersion" }
            Link:
              description: The next page, if more keys follow.
              schema: { type: string, pattern: '^<.*>; rel="next"$' }
            graft-unapplied-entries: { $ref: "#/components/headers/Unapplied" }
          content:
            application/x-ndjson:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Set"
                  - $ref: "#/components/schemas/StreamError"
        default: { $ref: "#/components/responses/Error" }
    head:
      operationId: checkListing
      summary: Responds as GET would, without the lines.
      responses:
        "200": { description: The node can list the values. }
        default: { $ref: "#/components/responses/ErrorWithoutBody" }
  /changes:
    parameters:
      - { name: since, in: query, description: Commits after this version replace the listing and the single changes., schema: { type: integer, minimum: 0 } }
      - $ref: "#/components/parameters/Prefix"
    get:
      operationId: followChanges
      summary: Lists the values, and then streams every change.
      responses:
        "200":
          description: One JSON object per line. The schema describes a line. When the stream ends, start over, or resume with since.
          content:
            application/x-ndjson:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Set"
                  - $ref: "#/components/schemas/Delete"
                  - $ref: "#/components/schemas/Commit"
                  - $ref: "#/components/schemas/Current"
                  - $ref: "#/components/schemas/StreamError"
        "410": { $ref: "#/components/responses/VersionTooOld" }
        default: { $ref: "#/components/responses/Error" }
    head:
      operationId: checkChanges
      summary: Responds as GET would, without the lines.
      responses:
        "200": { description: The node can stream changes. }
        default: { $ref: "#/components/responses/ErrorWithoutBody" }
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: >-
        A token from --token-file. One that is marked read-only there gets 403 WRONG_TOKEN for PUT, PATCH, DELETE and transactions,
        and for each call of a batch other than get.
        Without that flag or --client-ca, only local programs are served, and they need no token.
    certificate:
      type: mutualTLS
      description: Required with --client-ca. If there is a token file too, a client needs both.
  parameters:
    IfMatch:
      name: If-Match
      in: header
      description: A list of ETags, one of which the key must have, or * if it must exist. A weak ETag counts as a strong one.
      schema: { $ref: "#/components/schemas/ETags" }
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: A list of ETags, none of which the key may have, or * if it must not exist.
      schema: { $ref: "#/components/schemas/ETags" }
    WriteId:
      name: id
      in: query
      description: Makes the write safe to repeat. It may then have only one condition, which is If-Match with * or one ETag, or If-None-Match with *.
      schema: { $ref: "#/components/schemas/WriteId" }
    Prefix:
      name: prefix
      in: query
      description: Only keys that begin with this, encoded like a key. An unescaped + matches both a plus sign and a space.
      schema: { type: string }
    Stale:
      name: stale
      in: query
      description: >-
        Present and empty to read locally, without a leader. The result can be old. A node that has not reached a leader since
        its start, and so has no values yet, responds with 503 instead of an empty result. A new node first waits for a leader.
      allowEmptyValue: true
      schema: { type: string, enum: [""] }
  headers:
    Fence:
      description: The first part of a write id. In a cluster with write ids, the response to every request that was carried out has it.
      schema: { type: string, pattern: '^[0-9]+$' }
    Leader:
      description: 1 if the node leads, and otherwise 0. It is only a hint. The response to every request that was carried out has it.
      schema: { type: string, enum: ["0", "1"] }
    MapVersion:
      description: The version of the map at this read, for since.
      required: true
      schema: { type: string, pattern: '^[0-9]+$' }
    ExpiresAt:
      description: An estimate of when the key expires, in milliseconds since 1970. It moves later after an outage.
      schema: { type: string, pattern: '^[0-9]+$' }
    Unapplied:
      description: For a stale read, the number of log entries that the result lacks.
      schema: { type: string, pattern: '^[0-9]+$' }
    ETag:
      description: The version, in quotation marks.
      required: true
      schema: { type: string, pattern: '^"[0-9]+"$' }
  responses:
    Stored:
      description: A majority has the change on disk. A new key gets this status too.
      headers:
        ETag: { $ref: "#/components/headers/ETag" }
      content:
        application/json:
          schema:
            type: object
            required: [key, version]
            properties:
              key: { type: string }
              version: { $ref: "#/components/schemas/Version" }
              expiresAtMs: { type: integer }
    NotModified:
      description: If-None-Match matches the current version.
      headers:
        ETag: { $ref: "#/components/headers/ETag" }
    NoSuchKey:
      description: NO_SUCH_KEY.
      headers:
        graft-fence: { $ref: "#/components/headers/Fence" }
        graft-leader: { $ref: "#/components/headers/Leader" }
      content: &error
        application/json:
          schema: { $ref: "#/components/schemas/Error" }
    ConditionFailed:
      description: CONDITION_FAILED. Nothing was changed.
      headers:
        ETag:
          description: The current version, if the key exists.
          schema: { type: string, pattern: '^"[0-9]+"$' }
      content: *error
    VersionTooOld:
      description: VERSION_TOO_OLD. List again, and resume from the version of that listing.
      content: *error
    OutcomeUnknown:
      description: OUTCOME_UNKNOWN. The write may be applied, now or later. Retrying is safe with the same id, or with a version in If-Match.
      content: *error
    Error:
      description: This request has changed nothing. Retry after 429 and 503, on any node.
      content: *error
    ErrorWithoutBody:
      description: The status that GET would return.
  schemas:
    Version:
      type: integer
      minimum: 1
      description: Versions increase and are never reused.
    Key: { type: string, minLength: 1, maxLength: 1024 }
    Value:
      description: A string, unless a ReplicatedMap that is a member of the cluster has stored another JSON value.
    ETags:
      type: string
      pattern: '^(\*|[\s,]*(W/)?("[^"\s]*"|[0-9]{1,16})(\s*,[\s,]*(W/)?("[^"\s]*"|[0-9]{1,16}))*[\s,]*)$'
    Ttl:
      description: From 1ms to 3650d, with the largest unit first.
      type: string
      minLength: 2
      pattern: '^(([0-9]+(\.[0-9]*)?|\.[0-9]+)d)?(([0-9]+(\.[0-9]*)?|\.[0-9]+)h)?(([0-9]+(\.[0-9]*)?|\.[0-9]+)m)?(([0-9]+(\.[0-9]*)?|\.[0-9]+)s)?(([0-9]+(\.[0-9]*)?|\.[0-9]+)ms)?$'
      examples: [30s, 1h30m, 7d]
    WriteId:
      type: string
      pattern: '^[0-9]{1,16}\.[A-Za-z0-9_-]{16,64}\.[1-9][0-9]{0,14}$'
      examples: [538100702.0f8fad5b-d9cb-469f-a165-70867728950e.1]
      description: |
        A write with an id may be sent again, unchanged, to any node. It is applied once, and each attempt gets the original result, also
        if that was `CONDITION_FAILED` or `NO_SUCH_KEY`. The id is `FENCE.WRITER.SERIAL`:

        - `FENCE` is the header `graft-fence` of a recent response, from before the first attempt. Without that header, ids are off.
        - `WRITER` is a random name, such as a UUID, under which one write is made at a time.
        - `SERIAL` rises with each write of that writer. The cluster keeps only a writer's last result.

        A script can take a new writer for each write. A busy client should reuse its writers, since the cluster remembers about 28,000.

        ```sh
        for port in 7500 7501 7502; do
          fence=$(curl -sI -m 5 "127.0.0.1:$port/kv/owner" | grep -i '^graft-fence:' | tr -dc 0-9)
          [ -n "$fence" ] && break
        done
        id=$fence.$(od -An -N16 -tx1 /dev/urandom | tr -dc 0-9a-f).1
        for port in 7500 7501 7502; do
          curl -fsS -m 5 -X PUT -d me -H 'If-None-Match: *' "127.0.0.1:$port/kv/owner?id=$id" && break
        done
        ```

        | response | meaning |
        |---|---|
        | 400 `BAD_REQUEST` | the id is malformed, or was used for a different write |
        | 410 `VERSION_TOO_OLD` | the writer has gone on to a higher serial, or the cluster no longer knows the writes since the fence |
        | 501 `UPGRADE_NEEDED` | ids are off until all members have responded |

        **An error says nothing about earlier attempts.** If one of them got no response, it may have been applied. Keep the id after a 429 or 503
        too, since a gateway may have sent an attempt of its own.
    KeyVersion:
      type: object
      required: [key, version]
      additionalProperties: false
      properties:
        key: { $ref: "#/components/schemas/Key" }
        version: { type: integer, minimum: 0, description: 0 for a key that does not exist. }
    Transaction:
      type: object
      required: [writes]
      additionalProperties: false
      properties:
        id: { $ref: "#/components/schemas/WriteId" }
        conditions: { type: array, maxItems: 128, items: { $ref: "#/components/schemas/KeyVersion" } }
        writes:
          description: At most one for each key.
          type: array
          maxItems: 128
          items: { $ref: "#/components/schemas/Write" }
    Write:
      oneOf:
        - type: object
          required: [key, value]
          additionalProperties: false
          properties:
            key: { $ref: "#/components/schemas/Key" }
            value: { type: string, maxLength: 131072 }
            ttl: { oneOf: [{ $ref: "#/components/schemas/Ttl" }, { type: "null" }] }
            delete: { enum: [false, null] }
        - type: object
          required: [key, delete]
          additionalProperties: false
          properties:
            key: { $ref: "#/components/schemas/Key" }
            value: { type: "null" }
            ttl: { type: "null" }
            delete: { const: true }
    Batch:
      type: object
      required: [batch]
      additionalProperties: false
      properties:
        batch:
          type: array
          maxItems: 128
          items:
            oneOf:
              - { type: object, required: [get], additionalProperties: false, properties: { get: { $ref: "#/components/schemas/Key" } } }
              - { type: object, required: [write], additionalProperties: false, properties: { id: { $ref: "#/components/schemas/WriteId" }, write: { $ref: "#/components/schemas/Write" } } }
              - { type: object, required: [transaction], additionalProperties: false, properties: { id: { $ref: "#/components/schemas/WriteId" }, transaction: { $ref: "#/components/schemas/Transaction" } } }
    BatchResult:
      description: One line of the response to a batch. A delete with an id has the version at which it was applied, also with NO_SUCH_KEY.
      type: object
      required: [index, status]
      properties:
        index: { type: integer, minimum: 0, description: The position of the call in the batch. }
        status: { type: integer, description: The status that the call would get alone. Any but 200 comes with error and message. }
        value: { $ref: "#/components/schemas/Value" }
        version: { $ref: "#/components/schemas/Version" }
        expiresAtMs: { type: integer }
        error: { $ref: "#/components/schemas/Error/properties/error" }
        message: { type: string }
        conflicts: { $ref: "#/components/schemas/Error/properties/conflicts" }
    Set:
      type: object
      required: [kind, key, value, version]
      properties:
        kind: { const: set }
        key: { type: string }
        value: { $ref: "#/components/schemas/Value" }
        version: { $ref: "#/components/schemas/Version" }
        expiresAtMs: { type: integer, description: Only in a listing. }
    Delete:
      type: object
      required: [kind, key]
      properties:
        kind: { const: delete }
        key: { type: string }
        expired: { const: true }
    Commit:
      description: The changes of one write or transaction.
      type: object
      required: [kind, version, changes]
      properties:
        kind: { const: commit }
        version: { $ref: "#/components/schemas/Version" }
        changes:
          type: array
          items:
            oneOf:
              - type: object
                required: [kind, key, value]
                properties: { kind: { const: set }, key: { type: string }, value: { $ref: "#/components/schemas/Value" } }
              - $ref: "#/components/schemas/Delete"
    Current:
      description: Follows the listing, and repeats every 5 s while the node is up to date.
      type: object
      required: [kind]
      properties:
        kind: { const: current }
        version: { type: integer, description: Only with since. }
    StreamError:
      description: Always the last line.
      type: object
      required: [kind, error, message]
      properties:
        kind: { const: error }
        error: { type: string, examples: [CHANGES_MISSED, VERSION_TOO_OLD, NO_LEADER, NODE_CLOSED, WRONG_TOKEN] }
        message: { type: string }
    Error:
      type: object
      required: [error, message]
      properties:
        message: { type: string }
        conflicts:
          description: The failed conditions of a transaction, with the present versions.
          type: array
          items: { $ref: "#/components/schemas/KeyVersion" }
        error:
          type: string
          description: |
            A request waits up to 10 s for a leader, and the first write after a start up to
            twice that. Only `OUTCOME_UNKNOWN` and a broken connection leave the result of a write open.

            | code | status | meaning |
            |---|---|---|
            | `BAD_REQUEST` | 400 | invalid key, value, condition, id, transaction or query, or a body that is compressed or has `Content-Range` |
            | `WRONG_TOKEN` | 401 | missing or unknown bearer token. With status 403, the token is read-only |
            | `NOT_LOCAL` | 403 | the request is not from a local program, and no token is configured; or it is plain HTTP, and the port serves HTTPS |
            | `NO_SUCH_KEY` | 404 | for `GET`, `PATCH` and `DELETE` |
            | `NO_SUCH_ROUTE` | 404 | unknown path |
            | `WRONG_METHOD` | 405 | unsupported method |
            | `SLOW_BODY` | 408 | the body did not arrive within 5 s, or the node shut down before the request arrived. Retry |
            | `VERSION_TOO_OLD` | 410 | list again, and resume from that version. For a write, its `id` is outdated |
            | `CONDITION_FAILED` | 412 | `ETag` has the current version |
            | `COMMAND_TOO_LARGE` | 413 | the body exceeds the limit, or your NATS server's |
            | `BUSY` | 429 | retry with backoff |
            | `HEADERS_TOO_LARGE` | 431 | the URL and headers exceed 8 KiB |
            | `INTERNAL` | 500 | a bug in graft |
            | `UPGRADE_NEEDED` | 501 | a member runs an older release, or has not answered since the upgrade; or the write has an `id`, and ids are off |
            | `NO_LEADER` | 503 | retry |
            | `NOT_LEADER` | 503 | with `--no-forward`: write to the leader, which the message names |
            | `NO_ANSWER` | 503 | the leader did not respond, or this node is far behind. Retry |
            | `NODE_CLOSED` | 503 | use another node; after the removal of a client CA, reconnect. The status is 408 if that removal closed an idle connection before the request arrived |
            | `OUTCOME_UNKNOWN` | 504 | the write may be applied, now or later. Retrying is safe with the same `id`, or with a version in `If-Match` |
            | `MAP_FULL` | 507 | delete keys, or raise the limit |
          enum:
            - BAD_REQUEST # 400
            - WRONG_TOKEN # 401
            - NOT_LOCAL # 403
            - NO_SUCH_KEY # 404
            - NO_SUCH_ROUTE # 404
            - WRONG_METHOD # 405
            - SLOW_BODY # 408
            - VERSION_TOO_OLD # 410
            - CONDITION_FAILED # 412
            - COMMAND_TOO_LARGE # 413
            - BUSY # 429
            - HEADERS_TOO_LARGE # 431
            - INTERNAL # 500
            - UPGRADE_NEEDED # 501
            - NO_LEADER # 503
            - NOT_LEADER # 503
            - NO_ANSWER # 503
            - NODE_CLOSED # 503
            - OUTCOME_UNKNOWN # 504
            - MAP_FULL # 507
