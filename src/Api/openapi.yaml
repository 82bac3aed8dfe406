openapi: 3.0.3
info:
  title: Quicksilver
  version: "1"
  description: |
    Reads and writes a Quicksilver cluster, at any node of any region. The same API exists for gRPC (`quicksilver.v1.Quicksilver`).

    **Bytes in JSON.** Keys, values and metadata are text. If the bytes are not UTF-8, the field has `Base64` at the end of its name instead, for example `valueBase64`. Requests may use both. A key with a zero byte works in JSON only.

    **Bodies** may have `Content-Encoding: gzip`; the limits then count the decoded bytes. To store a compressed file as it is, leave the header out.
    Other compressions and form uploads get status 415. A body that is cut off or has `Content-Range` gets 400, so an upload cannot be resumed.
    A body where none is taken gets 400 too, unless it is empty, such as `{}`. The `Content-Type` of a value is not stored.
    JSON is UTF-8, or starts with a byte order mark. Otherwise, the `charset` of `Content-Type` applies.

    **URLs** can have up to 8 KiB. Longer ones get status 414. Over HTTP/2, URLs of 32 KiB or more get 431, or close the connection.

    **Methods.** `HEAD` works wherever `GET` does, and `OPTIONS` lists the methods of a path.

    **Lists of tags.** For `If-Match: *`, and for a list of tags in `If-Match` or `If-None-Match`, the node looks up the key's revision first.
    Such a write cannot have an operation ID: after status 504, read the key. For a value of more than 1 MiB it needs the right to read the key.

    **Sessions.** Send the header `Quicksilver-Session` of the last response with a read, at any node: it includes what you have written and read.
servers:
  - url: /
security:
  - {}
  - token: []
tags:
  - name: keys
  - name: keyspaces
  - name: node
paths:
  /v1/{keyspace}/{key}:
    parameters:
      - $ref: "#/components/parameters/keyspace"
      - name: key
        in: path
        required: true
        description: Everything up to the `?`, 1 to 1,024 bytes. Encode `?`, `#`, `%`, a single `.` or `..`, and all bytes that are not ASCII; a `/` may stand as it is.
        schema: { type: string }
        example: checkout
    get:
      tags: [keys]
      operationId: get
      summary: Reads the value of a key, or what it was
      parameters:
        - name: at
          in: query
          description: Reads the key as it was at this revision. Status 410 if that is no longer retained. Use it without `consistency` and `timeout`.
          schema: { type: integer, format: int64, minimum: 0 }
        - name: history
          in: query
          description: Returns the versions of the key, the newest first. Use it with `before` and `limit` only.
          schema: { type: boolean }
        - name: before
          in: query
          description: "With `history`: only versions before this revision"
          schema: { type: integer, format: int64, minimum: 1 }
        - name: limit
          in: query
          description: "With `history`: maximum number of versions"
          schema: { type: integer, minimum: 1, maximum: 10000, default: 100 }
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/session"
        - name: If-None-Match
          in: header
          description: The `ETag` of an earlier response. Returns 304 if the key has not changed.
          schema: { type: string }
        - name: If-Match
          in: header
          description: The `ETag` of an earlier response. Returns 412 if the key has changed.
          schema: { type: string }
      responses:
        "200":
          description: The bytes of the value
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Quicksilver-Session: { $ref: "#/components/headers/Session" }
            Quicksilver-Metadata:
              description: Metadata of the key in base64, if it has any
              schema: { type: string }
            Quicksilver-Expires:
              description: When the key expires, if it does
              schema: { type: string, format: date-time }
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
            application/json:
              schema: { $ref: "#/components/schemas/History" }
        "206": { description: The bytes of the range }
        "304": { description: The key has not changed }
        "416": { description: The value has no byte of the range }
        default: { $ref: "#/components/responses/Problem" }
    put:
      tags: [keys]
      operationId: put
      summary: Sets a key
      parameters:
        - $ref: "#/components/parameters/skipUnchanged"
        - $ref: "#/components/parameters/overrideGuard"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/operation"
        - name: ttl
          in: query
          description: Seconds until the hub deletes the key. Without it, the key does not expire.
          schema: { type: number, minimum: 0.001 }
        - name: If-Match
          in: header
          description: The `ETag` of a response. The key is set only if it has not changed since. Without `Quicksilver-Operation` also a list of tags, or `*` for any.
          schema: { type: string }
        - name: If-None-Match
          in: header
          description: "`*`: only if the key does not exist. Without `Quicksilver-Operation` also a list of tags: only if it has none of them."
          schema: { type: string }
        - name: Quicksilver-Metadata
          in: header
          description: Up to 1 KiB in base64, stored beside the value
          schema: { type: string }
      requestBody:
        description: The bytes of the value, up to 25 MiB, or what the hub permits
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200": { $ref: "#/components/responses/Commit" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [keys]
      operationId: delete
      summary: Deletes a key
      parameters:
        - $ref: "#/components/parameters/skipUnchanged"
        - $ref: "#/components/parameters/overrideGuard"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/operation"
        - name: If-Match
          in: header
          description: The `ETag` of a response. The key is deleted only if it has not changed since. Without `Quicksilver-Operation` also a list of tags, or `*` for any.
          schema: { type: string }
      responses:
        "200": { $ref: "#/components/responses/Commit" }
        default: { $ref: "#/components/responses/Problem" }
  /v1/{keyspace}:
    parameters:
      - $ref: "#/components/parameters/keyspace"
    get:
      tags: [keys]
      operationId: scan
      summary: Reads many keys, or watches them
      description: |
        Returns one page of keys in key order. With `key`, returns those keys, all from one revision. With `watch`, returns one line of JSON for each
        revision that changes something, until you close the connection; browsers get server-sent events.

        Empty lines of a watch show that the connection works. While a node starts, stops or is overloaded, a watch with `Accept: text/event-stream`
        gets status 200 and `retry:` instead of an error, so that an `EventSource` continues by itself. Close it after an event with `end`.
        `Last-Event-ID` overrides `initial`, and events before `loaded` have no ID.

        With the header `Quicksilver-Stream: first`, the response of a watch names the node in `Quicksilver-Node` and its region in
        `Quicksilver-Region`. It has `Quicksilver-Paused` if an operator has paused the node. A node that is paused or not
        ready sends `{"stale":"REASON"}` in place of empty lines. A reader marks its watch at a further node with `second`, which is rejected once
        half of a limit of watches is used.
      parameters:
        - name: prefix
          in: query
          description: Only keys that start with it. With `watch`, repeat it for up to 32 prefixes.
          schema: { type: array, maxItems: 32, items: { type: string } }
        - name: start
          in: query
          description: Only keys at or after it
          schema: { type: string }
        - name: end
          in: query
          description: Only keys before it
          schema: { type: string }
        - name: reverse
          in: query
          description: Descending order
          schema: { type: boolean }
        - name: keysOnly
          in: query
          description: Without the values
          schema: { type: boolean }
        - name: limit
          in: query
          description: Maximum number of keys of a page
          schema: { type: integer, minimum: 1, maximum: 10000, default: 1000 }
        - name: cursor
          in: query
          description: The `cursor` of the previous page, or of the last event of an earlier watch
          schema: { type: string }
        - name: key
          in: query
          description: Reads this key; repeat it for more, up to 8 KiB of URL. Not with the parameters of a page.
          schema: { type: array, items: { type: string } }
        - name: size
          in: query
          description: Returns `keys`, `bytes` and `exact` for the keys that you may read, in place of a page. Use it with `prefix` only.
          schema: { type: boolean }
        - name: watch
          in: query
          description: Watches the keys. Use it with `prefix`, `initial`, `cursor` and `authors` only.
          schema: { type: boolean }
        - name: initial
          in: query
          description: "With `watch`: start with the existing keys, up to the event with `loaded`. Not with `cursor`; the header `Last-Event-ID` resumes instead."
          schema: { type: boolean }
        - name: stale
          in: query
          description: "With `watch`: a node that is paused, cut off or not ready sends an object with the field `stale` in place of each sign of life. As a server-sent event, it has the type `stale`."
          schema: { type: boolean }
        - name: authors
          in: query
          description: "With `watch`: events have `committedAt` and `principal`. A principal gets them only if it may write all watched keys, or has the right to audit."
          schema: { type: boolean }
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/session"
      responses:
        "200":
          description: The keys that exist, or the events of a watch
          headers:
            Quicksilver-Session: { $ref: "#/components/headers/Session" }
          content:
            application/json:
              schema:
                type: object
                properties:
                  entries: { type: array, items: { $ref: "#/components/schemas/Entry" } }
                  cursor: { type: string, description: Pass it to get the next page. Missing on the last one. }
                  keys: { type: integer, format: int64, description: "With `size`: the number of keys" }
                  bytes: { type: integer, format: int64, description: "With `size`: the bytes of keys, values and metadata" }
                  exact: { type: boolean, description: "With `size`: false if both numbers are estimates" }
            application/x-ndjson:
              schema: { $ref: "#/components/schemas/Event" }
            text/event-stream:
              schema: { $ref: "#/components/schemas/Event" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [keys]
      operationId: commit
      summary: Changes several keys at one revision
      description: Changes nothing if a condition does not hold.
      parameters:
        - $ref: "#/components/parameters/skipUnchanged"
        - $ref: "#/components/parameters/overrideGuard"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/operation"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Transaction" }
            example:
              conditions: [{ key: checkout, revision: 17 }]
              mutations: [{ put: checkout, value: "on" }, { delete: old-checkout }]
      responses:
        "200": { $ref: "#/components/responses/Commit" }
        default: { $ref: "#/components/responses/Problem" }
    put:
      tags: [keyspaces]
      operationId: createKeyspace
      summary: Creates a keyspace
      parameters:
        - name: skipUnchanged
          in: query
          description: Writes that change nothing take no revision
          schema: { type: boolean }
      responses:
        "200": { $ref: "#/components/responses/Commit" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [keyspaces]
      operationId: deleteKeyspace
      summary: Deletes a keyspace and all its keys
      parameters:
        - name: confirm
          in: query
          required: true
          description: The name of the keyspace again
          schema: { type: string }
      responses:
        "200": { $ref: "#/components/responses/Commit" }
        default: { $ref: "#/components/responses/Problem" }
  /v1/{keyspace}:get:
    parameters:
      - $ref: "#/components/parameters/keyspace"
    post:
      tags: [keys]
      operationId: getMany
      summary: Reads the keys that the body names
      description: Reads 1 to 10,000 keys from one revision, with up to 16 MiB of values. It changes nothing, and needs the right to read each key.
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/session"
      requestBody:
        required: true
        description: Up to 8 MiB
        content:
          application/json:
            schema:
              type: object
              properties:
                keys: { type: array, maxItems: 10000, items: { type: string } }
                keysBase64: { type: array, maxItems: 10000, items: { type: string, format: byte } }
              additionalProperties: false
            example:
              keys: [checkout, theme]
      responses:
        "200":
          description: The keys that exist, in the order of `keys` and then of `keysBase64`
          headers:
            Quicksilver-Session: { $ref: "#/components/headers/Session" }
          content:
            application/json:
              schema:
                type: object
                properties:
                  entries: { type: array, items: { $ref: "#/components/schemas/Entry" } }
        default: { $ref: "#/components/responses/Problem" }
  /v1/{keyspace}:report:
    parameters:
      - $ref: "#/components/parameters/keyspace"
    post:
      tags: [keyspaces]
      operationId: report
      summary: Reports which revision a reader uses, and its health
      description: Send it every 10 s and after each change. The node keeps it in memory only. It needs the right to read some key of the keyspace.
      requestBody:
        required: true
        description: Up to 32 KiB
        content:
          application/json:
            schema:
              type: object
              required: [id, cursor]
              properties:
                id: { type: string, minLength: 1, maxLength: 64, description: "Random, and the same for the life of the process" }
                name: { type: string, description: For people; truncated to 100 characters }
                cursor: { type: string, description: Of the last event of its watch that the reader has applied or rejected }
                healthy: { type: boolean, default: false }
                problem: { type: string, description: Why it is not healthy; truncated to 300 characters }
                shutdown: { type: boolean, default: false, description: True in the last report of a clean shutdown }
                application: { type: string, description: "The same for all instances that are compared; default: derived from the name" }
                prefixes: { type: array, maxItems: 16, items: { type: string }, description: "Of the keys that it reads; default: all" }
                causes:
                  type: array
                  maxItems: 32
                  items: { type: string }
                  description: A fixed name for each thing that is wrong, such as a key. Leave it out if one problem can hide another
                starting: { type: boolean, default: false, description: True from the first load until the application has started }
                crashed: { type: boolean, default: false, description: True in the last report of a reader that ends because of a failure }
                requests: { type: integer, format: int64, default: 0, description: How many requests the application has answered since it began to count }
                failedRequests: { type: integer, format: int64, default: 0, description: How many of them have failed }
                recentRequests: { type: integer, format: int64, default: 0, description: The requests of the last hour }
                recentFailedRequests: { type: integer, format: int64, default: 0, description: How many of those have failed }
                operations:
                  type: object
                  maxProperties: 32
                  additionalProperties: { type: array, minItems: 3, maxItems: 4, items: { type: integer, format: int64 } }
                  description: >-
                    By the name of an operation: its requests, failed requests and client errors that no earlier report has carried.
                    Its redirects may follow after a response with countRedirects
                exceptions:
                  type: array
                  maxItems: 16
                  items: { type: string }
                  description: After a response with listExceptions, the kinds of exceptions that were thrown since the last report, even if there are none
                unused:
                  type: object
                  maxProperties: 8
                  additionalProperties: { type: integer, format: int64, minimum: 0 }
                  description: >-
                    The keys whose latest change the reader has applied while running but has not put to use, the newest first. Each has 0
                    if it was not read, or the Unix milliseconds at which its new schedule next takes effect. Keys of more than 200
                    characters are ignored
              additionalProperties: false
      responses:
        "200":
          description: The report was accepted
          content:
            application/json:
              schema:
                type: object
                properties:
                  reload: { type: boolean, description: "True if the name now stands for another ring, so that the reader should load it again" }
                  countRequests: { type: boolean, description: "Present if the reader is in a ring, so that a rollout uses its counts of requests" }
                  countOperations: { type: boolean, description: "Present if the keyspace is staged, so that a rollout uses the field operations" }
                  listExceptions: { type: boolean, description: "Present if the keyspace is staged, so that a rollout uses the field exceptions" }
                  listUnused: { type: boolean, description: "Present if the reader is in a ring, so that a rollout uses the field unused" }
                  countRedirects: { type: boolean, description: "Present if the reader is in a ring, so that a rollout uses counts of redirects" }
        default: { $ref: "#/components/responses/Problem" }
  /v1:
    get:
      tags: [keyspaces]
      operationId: listKeyspaces
      summary: Returns all keyspaces, or who changed what in them
      parameters:
        - name: prefix
          in: query
          description: Only keyspaces whose name starts with it
          schema: { type: string }
        - name: limit
          in: query
          description: "Maximum number of keyspaces; default: all. With `history`: maximum number of revisions; default: 100"
          schema: { type: integer, minimum: 1, maximum: 10000 }
        - name: cursor
          in: query
          description: The `cursor` of the previous page
          schema: { type: string }
        - name: history
          in: query
          description: |
            Returns who changed what, the newest first. Use it with `keyspace`, `principal`, `before` and `limit` only.
            Without the right to audit, a principal gets only what it may change.
          schema: { type: boolean }
        - name: keyspace
          in: query
          description: "With `history`: only changes of keys in this keyspace"
          schema: { type: string }
        - name: principal
          in: query
          description: "With `history`: only changes by this application or person"
          schema: { type: string }
        - name: before
          in: query
          description: "With `history`: only changes before this revision"
          schema: { type: integer, format: int64, minimum: 1 }
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/session"
      responses:
        "200":
          description: The keyspaces in name order, or the changes
          headers:
            Quicksilver-Session: { $ref: "#/components/headers/Session" }
          content:
            application/json:
              schema:
                type: object
                properties:
                  keyspaces:
                    type: array
                    items:
                      type: object
                      properties:
                        name: { type: string }
                        skipUnchanged: { type: boolean }
                        createdAt: { type: integer, format: int64, description: Revision that created it }
                  cursor: { type: string, description: Pass it to get the next page. Missing on the last one. }
                  revisions: { type: array, items: { $ref: "#/components/schemas/AuditedRevision" } }
                  before: { type: integer, format: int64, description: "With `history`: pass it to get the next page, which can be empty and still not be the last. Missing on the last one" }
                  retainedFrom: { type: integer, format: int64, description: "With `history`, on the last page: changes before this revision are no longer retained" }
        default: { $ref: "#/components/responses/Problem" }
  /status:
    get:
      tags: [node]
      operationId: status
      summary: Returns the state of this node
      description: A principal needs the right `--operate`.
      responses:
        "200":
          description: The state
          content:
            application/json:
              schema:
                type: object
                properties:
                  node: { type: string }
                  region: { type: string }
                  cluster: { type: string }
                  revision: { type: integer, format: int64 }
                  state: { type: string }
                  version: { type: string }
                  lagSeconds: { type: number, description: How far the node is behind the hub. Missing if unknown. }
        default: { $ref: "#/components/responses/Problem" }
  /access:
    get:
      tags: [node]
      operationId: access
      summary: Returns who you are, and what you may do
      description: With a certificate, or in a cluster that is not secured, the only right is `everything`.
      responses:
        "200":
          description: Your rights
          content:
            application/json:
              schema:
                type: object
                properties:
                  principal: { type: string, description: Missing for a caller who may do everything. Several are joined by + }
                  principals: { type: array, items: { type: string }, example: [all-staff, shop] }
                  rights: { type: array, items: { type: string }, example: [read flags/shop/] }
        default: { $ref: "#/components/responses/Problem" }
  /login:
    get:
      tags: [node]
      operationId: login
      summary: Returns the UUID of the cluster, and where people sign in. Needs no credentials
      security: []
      responses:
        "200":
          description: The issuers of this node's region
          content:
            application/json:
              schema:
                type: object
                properties:
                  cluster: { type: string }
                  issuers:
                    type: array
                    items:
                      type: object
                      properties:
                        name: { type: string }
                        url: { type: string }
                        clientId: { type: string, description: The first audience of the issuer }
                        authorities: { type: array, items: { type: string, description: A certificate as DER in base64 } }
        default: { $ref: "#/components/responses/Problem" }
  /certificates:
    post:
      tags: [node]
      operationId: signCertificates
      summary: Signs certificates for the key of the caller's credentials, as `qs certificates join` does. Only at a hub member
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [names, hosts, days]
              properties:
                names: { type: array, items: { type: string }, example: [eu-0] }
                hosts: { type: array, items: { type: string }, example: [10.1.0.1] }
                days: { type: integer, minimum: 1, maximum: 3650, example: 365 }
                key: { type: object, description: "The own key of one node, signed by itself and by the credentials" }
      responses:
        "200":
          description: The files, in PEM
          content:
            application/json:
              schema:
                type: object
                properties:
                  certificates: { type: object, additionalProperties: { type: string } }
                  authorities: { type: string }
                  issuer: { type: string, description: Changes when the authority is renewed or replaced }
        default: { $ref: "#/components/responses/Problem" }
components:
  securitySchemes:
    token: { type: http, scheme: bearer, description: "Output of `qs access token FILE`, or over TLS of `qs access secret add`" }
  parameters:
    keyspace:
      name: keyspace
      in: path
      required: true
      schema: { type: string }
      example: flags
    consistency:
      name: consistency
      in: query
      description: |
        `session`: not older than the session of the request. `eventual`: what the node has. `linearizable`: not older than any write acknowledged before.
      schema: { type: string, enum: [session, eventual, linearizable], default: session }
    timeout:
      name: timeout
      in: query
      description: Seconds that the request may take
      schema: { type: number, minimum: 0.001, maximum: 86400, default: 8 }
    session:
      name: Quicksilver-Session
      in: header
      description: The header of the same name of an earlier response
      schema: { type: string }
    skipUnchanged:
      name: skipUnchanged
      in: query
      description: Take no revision if nothing would change
      schema: { type: boolean }
    overrideGuard:
      name: overrideGuard
      in: query
      description: Do what a guard of the keyspace refuses
      schema: { type: boolean }
    operation:
      name: Quicksilver-Operation
      in: header
      description: |
        The `operation` of a write of unknown outcome, to retry it: it takes effect only once. To know it before the first try, make it yourself: 16
        hexadecimal digits of the time in milliseconds since 1970, and 32 random ones. Your clock may be up to 10 seconds ahead of that of the hub,
        or 4 minutes and 50 seconds behind it. With a greater difference, a write that never happened ends with status 504.
      schema: { type: string, pattern: "^[0-9a-fA-F]{48}$" }
  headers:
    ETag:
      description: >-
        The revision that last changed the key, as `"17"`. A hub that was restored from a backup adds its history, as `"17-HISTORY"`, and no tag from
        before the restore matches. Send it back as it is.
      schema: { type: string }
    Session:
      description: Send it with your next read
      schema: { type: string }
  responses:
    Commit:
      description: The change is durable, or there was nothing to change
      headers:
        ETag: { $ref: "#/components/headers/ETag" }
        Quicksilver-Session: { $ref: "#/components/headers/Session" }
      content:
        application/json:
          schema:
            type: object
            required: [status, revision, operation]
            properties:
              status: { type: string, enum: [Committed, Unchanged] }
              revision: { type: integer, format: int64 }
              operation: { type: string }
    Problem:
      description: |
        The request failed. Status 412: a condition did not hold; with the header `Quicksilver-Operation` an earlier request may still take effect. 422: a guard of the keyspace refuses the write. 504: the write may have happened; for a keyspace, look whether it exists. 429, 503: try again, after `Retry-After`.
      content:
        application/problem+json:
          schema:
            type: object
            required: [status, title, detail]
            properties:
              status: { type: integer }
              title: { type: string, description: "The cause, for example KeyspaceNotFound" }
              detail: { type: string }
              outcome: { type: string, enum: [NotCommitted, Unknown], description: "Writes: whether it may have happened" }
              operation: { type: string, description: "Writes: the operation ID. Retry writes of keys with it" }
              reasons: { type: array, items: { type: string }, description: "More exact causes of some errors, for example Overridable. Ignore unknown ones" }
              summary: { type: string, description: "With the reason Overridable: `detail` without the advice on how to override the guard" }
              condition: { type: integer, description: Index of the condition that did not hold }
              revision: { type: integer, format: int64, description: "The revision of its key, 0 if the key does not exist. Missing if the `ETag` is from before a restore" }
  schemas:
    Entry:
      type: object
      required: [revision]
      properties:
        key: { type: string }
        keyBase64: { type: string, format: byte }
        value: { type: string }
        valueBase64: { type: string, format: byte }
        length: { type: integer, format: int64, description: "Bytes of a value over 1 MiB, which is left out" }
        revision: { type: integer, format: int64, description: The revision that last changed the key }
        metadata: { type: string }
        metadataBase64: { type: string, format: byte }
        expiresAt: { type: string, format: date-time }
    History:
      type: object
      required: [versions]
      description: "The answer to `history`"
      properties:
        versions:
          type: array
          items:
            type: object
            description: The fields of an entry without its key, or `deleted`
            required: [revision]
            properties:
              revision: { type: integer, format: int64, description: The revision of the change }
              committedAt: { type: string, format: date-time }
              principal: { type: string, description: Who made the change. Missing for a certificate of the cluster }
              deleted: { type: boolean }
              rollout:
                type: string
                enum: [served, pending, takenBack, neverServed, unknown]
                description: How far the version got. Missing if the keyspace is not staged
        before: { type: integer, format: int64, description: "Pass it to get the next page, which can be empty and still not be the last. Missing on the last one" }
        retainedFrom: { type: integer, format: int64, description: "On the last page: changes before this revision are no longer retained" }
    AuditedRevision:
      type: object
      required: [revision, committedAt, changes, changeCount]
      properties:
        revision: { type: integer, format: int64 }
        committedAt: { type: string, format: date-time }
        principal: { type: string, description: Who made the change. Missing for a certificate of the cluster }
        keyspace: { type: string, description: Missing if it was deleted and its name is not known }
        changes:
          type: array
          description: The first 20
          items:
            type: object
            description: "`put`, `delete` or `deletePrefix` with a key, as in an event of a watch. `keyspace`: what was done to the keyspace itself"
            properties:
              keyspace: { type: string, enum: [created, updated, deleted] }
        changeCount: { type: integer, description: How many there are in all }
        putCount: { type: integer, description: How many of them put a key. Missing if an older node has answered }
        deleteCount: { type: integer, description: How many of them deleted one key. Missing if an older node has answered }
        batch: { type: string, description: "The ID that all revisions of one import or undo share, if it was written in batches" }
        overriddenGuards: { type: string, description: "The guards that the writer has overridden, with a space between them" }
    Transaction:
      type: object
      required: [mutations]
      properties:
        conditions:
          type: array
          items:
            type: object
            description: A key with `absent`, `revision` or `unchangedSince`, or a prefix with `unchangedSince`
            properties:
              key: { type: string }
              keyBase64: { type: string, format: byte }
              prefix: { type: string }
              prefixBase64: { type: string, format: byte }
              absent: { type: boolean }
              revision: { type: integer, format: int64 }
              unchangedSince: { type: integer, format: int64 }
            additionalProperties: false
        mutations:
          type: array
          description: One for each key. Deletes of a prefix come first.
          items:
            type: object
            description: "`put` with `value`, or `delete`, or `deletePrefix`"
            properties:
              put: { type: string }
              putBase64: { type: string, format: byte }
              value: { type: string }
              valueBase64: { type: string, format: byte }
              metadata: { type: string }
              metadataBase64: { type: string, format: byte }
              ttl: { type: number, description: Seconds until the hub deletes the key }
              delete: { type: string }
              deleteBase64: { type: string, format: byte }
              deletePrefix: { type: string }
              deletePrefixBase64: { type: string, format: byte }
            additionalProperties: false
      additionalProperties: false
    Event:
      type: object
      description: |
        All changes of one revision. Without `changes`: there are none up to the cursor. With `end`, the last event: `TooOld`, the next changes are no
        longer retained, or `KeyspaceDeleted`. With `initial`, the events before `loaded` have no `cursor`: apply their `changes` in order to an empty map.
      properties:
        cursor: { type: string, description: Pass it to continue after this event }
        revision: { type: integer, format: int64 }
        loaded: { type: boolean, description: "With `initial`, once: the map is exactly `revision`" }
        moved: { type: boolean, description: "The staged keyspace now stands for another ring; `changes` lead to its content" }
        committedAt: { type: string, format: date-time, description: "With `authors`: when the hub committed the change" }
        principal: { type: string, description: "With `authors`: who made the change. Missing for a certificate of the cluster" }
        overriddenGuards: { type: string, description: "With `authors`: the guards that the writer has overridden, with a space between them" }
        changes:
          type: array
          items:
            type: object
            description: "`put` with the fields of an entry, `delete` or `deletePrefix`"
        end: { type: string, enum: [TooOld, KeyspaceDeleted] }
        oldest: { type: integer, format: int64, description: "TooOld: the first revision that is still retained" }
