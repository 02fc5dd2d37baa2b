openapi: 3.1.0
info:
  title: graft kv
  version: "1"
  description: A replicated map of strings. Any node serves every request. docs/guide/kv.md explains its guarantees and limits.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers:
  - url: http://127.0.0.1:7500
    description: The address in --serve.
security:
  - token: []
  - {}
paths:
  /kv/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: 1 to 1024 bytes of UTF-8, percent-encoded. A slash may be written as it is.
        schema: { type: string, minLength: 1, maxLength: 1024 }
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
            ETag: { $ref: "#/components/headers/ETag" }
            graft-unapplied-entries: { $ref: "#/components/headers/Unapplied" }
          content:
            text/plain:
              schema: { type: string }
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
            graft-unapplied-entries: { $ref: "#/components/headers/Unapplied" }
        "304": { $ref: "#/components/responses/NotModified" }
        default: { $ref: "#/components/responses/ErrorWithoutBody" }
    put:
      operationId: setValue
      summary: Stores a value, and responds when a majority has it on disk.
      requestBody:
        description: Up to 128 KiB of UTF-8, stored as it is, whatever the Content-Type. Content-Range is rejected.
        content:
          text/plain:
            schema: { type: string }
      responses:
        "200":
          description: The value is stored. A new key gets this status too.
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
        "412": { $ref: "#/components/responses/ConditionFailed" }
        "504": { $ref: "#/components/responses/OutcomeUnknown" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteValue
      summary: Removes a key.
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
  /kv:
    parameters:
      - $ref: "#/components/parameters/Prefix"
      - $ref: "#/components/parameters/Stale"
    get:
      operationId: listValues
      summary: Lists the values consistently, in no particular order.
      responses:
        "200":
          description: One JSON object per line. The schema describes a line.
          headers:
            graft-unapplied-entries: { $ref: "#/components/headers/Unapplied" }
          content:
            application/x-ndjson:
              schema: { $ref: "#/components/schemas/Set" }
        default: { $ref: "#/components/responses/Error" }
    head:
      operationId: checkListing
      summary: Responds as GET would, without the lines.
      responses:
        "200": { description: The node can list the values. }
        default: { $ref: "#/components/responses/ErrorWithoutBody" }
  /changes:
    parameters:
      - $ref: "#/components/parameters/Prefix"
    get:
      operationId: followChanges
      summary: Lists the values, and then streams every change.
      responses:
        "200":
          description: One JSON object per line. The schema describes a line. When the stream ends, reconnect and start over.
          content:
            application/x-ndjson:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Set"
                  - $ref: "#/components/schemas/Delete"
                  - $ref: "#/components/schemas/Current"
                  - $ref: "#/components/schemas/StreamError"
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
      description: A line of --token-file. Without that flag, only local programs are served, and they need no token.
  parameters:
    IfMatch:
      name: If-Match
      in: header
      description: A list of ETags, one of which the key must have, or * if it must exist. A weak ETag counts as a strong one.
      schema: { type: string }
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: A list of ETags, none of which the key may have, or * if it must not exist.
      schema: { type: string }
    Prefix:
      name: prefix
      in: query
      description: Only keys that begin with this, encoded like a key. An unescaped + matches both a plus sign and a blank.
      schema: { type: string }
    Stale:
      name: stale
      in: query
      description: Present and empty to read locally, without a leader. The result can be old.
      allowEmptyValue: true
      schema: { type: string, enum: [""] }
  headers:
    Unapplied:
      description: For a stale read, the number of log entries that the result lacks.
      schema: { type: string, pattern: '^[0-9]+$' }
    ETag:
      description: The version, in quotation marks.
      required: true
      schema: { type: string, pattern: '^"[0-9]+"$' }
  responses:
    NotModified:
      description: If-None-Match matches the current version.
      headers:
        ETag: { $ref: "#/components/headers/ETag" }
    NoSuchKey:
      description: NO_SUCH_KEY.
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
    OutcomeUnknown:
      description: OUTCOME_UNKNOWN. The write may be applied, now or later. Retrying is safe with a version in If-Match.
      content: *error
    Error:
      description: Nothing was changed. Retry after 429 and 503, on any node.
      content: *error
    ErrorWithoutBody:
      description: The status that GET would return.
  schemas:
    Version:
      type: integer
      minimum: 1
      description: Versions increase and are never reused.
    Set:
      type: object
      required: [kind, key, value, version]
      properties:
        kind: { const: set }
        key: { type: string }
        value: { type: string }
        version: { $ref: "#/components/schemas/Version" }
    Delete:
      type: object
      required: [kind, key]
      properties:
        kind: { const: delete }
        key: { type: string }
    Current:
      description: Follows the listing, and repeats every 5 s while the node is up to date.
      type: object
      required: [kind]
      properties:
        kind: { const: current }
    StreamError:
      description: Always the last line.
      type: object
      required: [kind, error, message]
      properties:
        kind: { const: error }
        error: { type: string, examples: [CHANGES_MISSED, NO_LEADER, NODE_CLOSED] }
        message: { type: string }
    Error:
      type: object
      required: [error, message]
      properties:
        message: { type: string }
        error:
          type: string
          enum:
            - BAD_REQUEST # 400
            - WRONG_TOKEN # 401
            - NOT_LOCAL # 403
            - NO_SUCH_KEY # 404
            - NO_SUCH_ROUTE # 404
            - WRONG_METHOD # 405
            - SLOW_BODY # 408
            - CONDITION_FAILED # 412
            - COMMAND_TOO_LARGE # 413
            - BUSY # 429
            - HEADERS_TOO_LARGE # 431
            - INTERNAL # 500
            - NO_LEADER # 503
            - NOT_LEADER # 503
            - NO_ANSWER # 503
            - NODE_CLOSED # 503
            - OUTCOME_UNKNOWN # 504
