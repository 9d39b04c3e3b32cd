openapi: 3.0.3
info:
  title: Scribe Ledger
  version: '1'
  description: |
    An append-only key-value ledger with verifiable reads. Any member of a cluster accepts any request.

    A key is 1 to 4,096 arbitrary bytes. In a path it is percent-decoded once, and a slash can be written as / or %2F. In JSON, a key
    or value that is not valid UTF-8 is base64-encoded, in a field whose name ends in `_b64`.

    Every GET route also supports HEAD. Every response has an `X-Request-ID` header. An unknown query parameter, other than `_`, is a 400
    under `/v1/` and `/verify/` and in the short form of keys. The other routes ignore it, and list it in `X-Scribe-Ignored`. Later
    versions may add fields to responses. Once a ledger has an access key, requests must be authenticated.

    A member that knows the leader, in a ledger without regions, adds `X-Scribe-Role` (`leader` or `follower`) and `X-Scribe-Cluster`
    (the cluster ID) to every response. A write that goes to the leader saves a round trip between members. A leader that is short of
    CPU time adds `X-Scribe-Busy: 1`, which asks clients to spread their reads.
servers:
  - url: /
security: [{}, {bearer: []}, {basic: []}]
paths:
  /v1/kv/{key}:
    get:
      operationId: getValue
      summary: Read a value
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/seq'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/Range'
        - $ref: '#/components/parameters/proof'
        - $ref: '#/components/parameters/stored'
      responses:
        '200':
          description: The value with its stored content type.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Time: {$ref: '#/components/headers/X-Scribe-Time'}
            X-Scribe-Subject: {$ref: '#/components/headers/X-Scribe-Subject'}
            X-Scribe-Subject-Id: {$ref: '#/components/headers/X-Scribe-Subject-Id'}
            X-Scribe-Salt: {$ref: '#/components/headers/X-Scribe-Salt'}
            Last-Modified: {$ref: '#/components/headers/Last-Modified'}
            X-Scribe-Proof: {$ref: '#/components/headers/X-Scribe-Proof'}
            X-Scribe-Signed-Time: {$ref: '#/components/headers/X-Scribe-Signed-Time'}
            Repr-Digest: {$ref: '#/components/headers/Repr-Digest'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            "*/*": {schema: {type: string, format: binary}}
        '206':
          description: The requested part of the value.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Time: {$ref: '#/components/headers/X-Scribe-Time'}
            X-Scribe-Subject: {$ref: '#/components/headers/X-Scribe-Subject'}
            X-Scribe-Subject-Id: {$ref: '#/components/headers/X-Scribe-Subject-Id'}
            X-Scribe-Salt: {$ref: '#/components/headers/X-Scribe-Salt'}
            Content-Range: {$ref: '#/components/headers/Content-Range'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            "*/*": {schema: {type: string, format: binary}}
        '304':
          description: The client already has this version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Time: {$ref: '#/components/headers/X-Scribe-Time'}
            X-Scribe-Subject: {$ref: '#/components/headers/X-Scribe-Subject'}
            X-Scribe-Subject-Id: {$ref: '#/components/headers/X-Scribe-Subject-Id'}
            X-Scribe-Salt: {$ref: '#/components/headers/X-Scribe-Salt'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: putValue
      summary: Append a version
      parameters:
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Unchanged-Since'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
        - $ref: '#/components/parameters/X-Scribe-Subject'
        - $ref: '#/components/parameters/X-Scribe-No-Subject'
        - $ref: '#/components/parameters/X-Scribe-Inherit-Subject'
        - $ref: '#/components/parameters/X-Scribe-Unless-Erased'
      requestBody:
        content:
          "*/*": {schema: {type: string, format: binary}}
      responses:
        '201':
          description: The write is durable on a majority of the voters.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
            Location: {$ref: '#/components/headers/Location'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Receipt'}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteValue
      summary: Append a tombstone
      parameters:
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Unchanged-Since'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
      responses:
        '200':
          description: The write is durable on a majority of the voters.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Receipt'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/erasable/{key}:
    put:
      operationId: putErasable
      summary: Append a version that has a subject
      parameters:
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Unchanged-Since'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
        - {name: X-Scribe-Subject, in: header, required: true, schema: {$ref: '#/components/schemas/Subject'}}
      requestBody:
        content:
          "*/*": {schema: {type: string, format: binary}}
      responses:
        '201':
          description: The write is durable on a majority of the voters.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
            Location: {$ref: '#/components/headers/Location'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Receipt'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batch:
    post:
      operationId: batch
      summary: Append several operations atomically
      parameters:
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
        - $ref: '#/components/parameters/X-Scribe-Commit'
        - $ref: '#/components/parameters/X-Scribe-Rerun'
        - $ref: '#/components/parameters/X-Scribe-Subject'
        - $ref: '#/components/parameters/X-Scribe-No-Subject'
        - $ref: '#/components/parameters/X-Scribe-Inherit-Subject'
        - $ref: '#/components/parameters/X-Scribe-Unless-Erased'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Batch'}}
          application/x-scribe-batch: {schema: {$ref: '#/components/schemas/BinaryOperations'}}
      responses:
        '200':
          description: The batch has only checks, and they hold. Nothing was appended.
          content:
            application/json: {schema: {$ref: '#/components/schemas/BatchResult'}}
        '201':
          description: The operations were appended with consecutive seqs.
          headers:
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/BatchReceipt'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/transfers:
    post:
      operationId: decideTransfers
      summary: Decide a transfer, a sweep, a step of a hold, or a list of them
      description: Repeating a request is always safe. See docs/reference/format/transfer.md.
      parameters:
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TransferRequest'}}
      responses:
        '200':
          description: The transfer has an outcome, which can be a decline or a conflict. A list has one result for each transfer.
          content:
            application/json: {schema: {$ref: '#/components/schemas/TransferResult'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/terms/{key}:
    patch:
      operationId: changeTerms
      summary: Limit, freeze, unfreeze or close an account
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TermsChange'}}
      responses:
        '200':
          description: The account after the change.
          headers:
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Account'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/units/{key}:
    get:
      operationId: getUnit
      summary: Get the unit and the scale of an account
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: What the rules of a book say about printing the key's amounts. The key need not exist.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json:
              schema:
                type: object
                properties:
                  key: {type: string}
                  key_b64: {type: string, format: byte}
                  unit: {type: string, description: Absent outside a book.}
                  scale: {type: integer, minimum: 0, maximum: 38, description: 'The number of decimal places, if the unit has one.'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/stream:
    post:
      operationId: stream
      summary: Append a stream of independent operations
      parameters:
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/stop_on_error'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
        - $ref: '#/components/parameters/X-Scribe-Commit'
        - {name: X-Scribe-Replayed, in: header, schema: {type: string, enum: ['1']},
           description: Marks the result of each operation that an earlier request with its idempotency key has applied.}
        - $ref: '#/components/parameters/X-Scribe-Subject'
        - $ref: '#/components/parameters/X-Scribe-No-Subject'
        - $ref: '#/components/parameters/X-Scribe-Inherit-Subject'
        - $ref: '#/components/parameters/X-Scribe-Unless-Erased'
      requestBody:
        content:
          application/x-ndjson: {schema: {$ref: '#/components/schemas/StreamOperation'}}
          application/vnd.scribe.writes: {schema: {$ref: '#/components/schemas/BinaryList'}}
          application/x-scribe-batch: {schema: {$ref: '#/components/schemas/BinaryOperations'}}
      responses:
        '200':
          description: One line per operation, sent as soon as the operation is durable.
          content:
            application/x-ndjson: {schema: {$ref: '#/components/schemas/StreamResult'}}
            application/vnd.scribe.writes: {schema: {$ref: '#/components/schemas/BinaryList'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/idempotency/{key}:
    get:
      operationId: outcome
      summary: Look up the caller's write with an idempotency key
      parameters:
        - {name: key, in: path, required: true, schema: {type: string}, description: "The idempotency key, percent-encoded."}
      responses:
        '200':
          description: The write was applied. The lookup is linearizable. If the ledger remembers no such write, the code is `idempotency_key_not_found`.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Outcome'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/history/{key}:
    get:
      operationId: history
      summary: List the versions of a key, newest first
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/before'
        - {name: reverse, in: query, schema: {$ref: '#/components/schemas/Flag'}, description: List oldest first.}
        - $ref: '#/components/parameters/values'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/as_of_time'
        - $ref: '#/components/parameters/from_time'
        - $ref: '#/components/parameters/to_time'
        - $ref: '#/components/parameters/op'
        - $ref: '#/components/parameters/where'
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/unreadable_times'
        - $ref: '#/components/parameters/unreadable_paths'
        - $ref: '#/components/parameters/subject_id'
        - $ref: '#/components/parameters/json'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: A page of entries, or one entry per line for NDJSON.
          headers:
            X-Scribe-Position: {$ref: '#/components/headers/X-Scribe-Position'}
            X-Scribe-Filtered: {$ref: '#/components/headers/X-Scribe-Filtered'}
            X-Scribe-Hint: {$ref: '#/components/headers/X-Scribe-Hint'}
            X-Scribe-Unreadable-Times: {$ref: '#/components/headers/X-Scribe-Unreadable-Times'}
            X-Scribe-Unreadable-Paths: {$ref: '#/components/headers/X-Scribe-Unreadable-Paths'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/List'}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/Entry'}}
            application/vnd.scribe.list: {schema: {$ref: '#/components/schemas/BinaryList'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/get:
    post:
      operationId: getMany
      summary: Read many keys at one seq
      parameters:
        - {name: max_value_size, in: query, schema: {type: integer, minimum: 0}, description: Omit the values that have more bytes.}
        - $ref: '#/components/parameters/json'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
        - $ref: '#/components/parameters/If-Position'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/KeyList'}}
          application/vnd.scribe.list: {schema: {$ref: '#/components/schemas/BinaryList'}}
      responses:
        '200':
          description: The live version of each key, in the order of the request.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Versions'}}
            application/vnd.scribe.list: {schema: {$ref: '#/components/schemas/BinaryList'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/range:
    get:
      operationId: range
      summary: List live versions in key order
      parameters:
        - $ref: '#/components/parameters/start'
        - $ref: '#/components/parameters/end'
        - $ref: '#/components/parameters/reverse'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/as_of_time'
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/from_time'
        - $ref: '#/components/parameters/op'
        - $ref: '#/components/parameters/where'
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/unreadable_times'
        - $ref: '#/components/parameters/unreadable_paths'
        - $ref: '#/components/parameters/subject_id'
        - $ref: '#/components/parameters/json'
        - $ref: '#/components/parameters/keys_only'
        - $ref: '#/components/parameters/index_rows'
        - $ref: '#/components/parameters/to_time'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: A page of entries, or one entry per line for NDJSON.
          headers:
            X-Scribe-List: {$ref: '#/components/headers/X-Scribe-List'}
            X-Scribe-Filtered: {$ref: '#/components/headers/X-Scribe-Filtered'}
            X-Scribe-Hint: {$ref: '#/components/headers/X-Scribe-Hint'}
            X-Scribe-Unreadable-Times: {$ref: '#/components/headers/X-Scribe-Unreadable-Times'}
            X-Scribe-Unreadable-Paths: {$ref: '#/components/headers/X-Scribe-Unreadable-Paths'}
            X-Scribe-Index: {$ref: '#/components/headers/X-Scribe-Index'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/List'}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/Entry'}}
            application/vnd.scribe.list: {schema: {$ref: '#/components/schemas/BinaryList'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/accounts:
    get:
      operationId: listAccountRules
      summary: List the rules of the books
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The books. An access key with prefixes sees those whose records it can read.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json:
              schema:
                type: object
                required: [books]
                properties:
                  books: {type: array, items: {$ref: '#/components/schemas/AccountRules'}}
                  closed: {type: array, items: {type: string}, description: The records prefixes of the books whose tenant is closed.}
                  dropped: {type: array, items: {type: string}, description: The records prefixes of the last 256 dropped books.}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: setAccountRules
      summary: Declare a book, or change its bounds or add accounts to it
      parameters:
        - {name: new_book, in: query, schema: {type: string, enum: [node]},
           description: Adds `decided_by` if the book does not exist yet and the cluster has feature level 12.}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/AccountRules'}}
      responses:
        '200':
          description: The book has these rules. The totals are those of its existing accounts, one for each unit.
          content:
            application/json:
              schema:
                type: object
                required: [records, totals]
                properties:
                  records: {type: string}
                  decided_by: {type: string}
                  totals: {type: array, items: {$ref: '#/components/schemas/UnitTotal'}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: dropAccountRules
      summary: End the rules of a book that has no open hold
      parameters:
        - {name: records, in: query, required: true, schema: {type: string}, description: The records prefix of the book.}
      responses:
        '200':
          description: The book's keys no longer have rules.
          content:
            application/json:
              schema:
                type: object
                required: [records]
                properties:
                  records: {type: string}
        default: {$ref: '#/components/responses/Problem'}
  /v1/index:
    get:
      operationId: listIndexes
      summary: List the indexes
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The indexes. An access key with prefixes sees those that overlap them, without counts.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/FieldIndexes'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/index/{name}:
    get:
      operationId: queryIndex
      summary: List documents by the values of indexed fields
      parameters:
        - $ref: '#/components/parameters/index_name'
        - {name: eq, in: query, explode: true, schema: {type: array, items: {type: string}},
           description: "The values of the leading fields, in order."}
        - {name: from, in: query, schema: {type: string}, description: The lowest value of the next field.}
        - {name: to, in: query, schema: {type: string}, description: The value of the next field before which the list ends.}
        - {name: history, in: query, schema: {$ref: '#/components/schemas/Flag'},
           description: Also list the versions that were replaced or deleted.}
        - {name: uncovered, in: query, schema: {$ref: '#/components/schemas/Flag'},
           description: List the documents that the index cannot evaluate for this query. It excludes reverse.}
        - $ref: '#/components/parameters/reverse'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/as_of_time'
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/from_time'
        - $ref: '#/components/parameters/op'
        - $ref: '#/components/parameters/where'
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/unreadable_times'
        - $ref: '#/components/parameters/unreadable_paths'
        - $ref: '#/components/parameters/subject_id'
        - $ref: '#/components/parameters/json'
        - $ref: '#/components/parameters/keys_only'
        - $ref: '#/components/parameters/to_time'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: A page of entries in the order of field values, key and seq, or one entry per line for NDJSON.
          headers:
            X-Scribe-List: {$ref: '#/components/headers/X-Scribe-List'}
            X-Scribe-Uncovered: {$ref: '#/components/headers/X-Scribe-Uncovered'}
            X-Scribe-Filtered: {$ref: '#/components/headers/X-Scribe-Filtered'}
            X-Scribe-Hint: {$ref: '#/components/headers/X-Scribe-Hint'}
            X-Scribe-Unreadable-Times: {$ref: '#/components/headers/X-Scribe-Unreadable-Times'}
            X-Scribe-Unreadable-Paths: {$ref: '#/components/headers/X-Scribe-Unreadable-Paths'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/List'}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/Entry'}}
            application/vnd.scribe.list: {schema: {$ref: '#/components/schemas/BinaryList'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/entries:
    get:
      operationId: entries
      summary: List entries in seq order
      parameters:
        - $ref: '#/components/parameters/from'
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/from_time'
        - $ref: '#/components/parameters/op'
        - $ref: '#/components/parameters/where'
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/unreadable_times'
        - $ref: '#/components/parameters/unreadable_paths'
        - $ref: '#/components/parameters/subject_id'
        - $ref: '#/components/parameters/json'
        - $ref: '#/components/parameters/keys_only'
        - $ref: '#/components/parameters/index_rows'
        - $ref: '#/components/parameters/stored'
        - $ref: '#/components/parameters/to_time'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: A page of entries, or one entry per line for NDJSON.
          headers:
            X-Scribe-Position: {$ref: '#/components/headers/X-Scribe-Position'}
            X-Scribe-Beyond-End: {$ref: '#/components/headers/X-Scribe-Beyond-End'}
            X-Scribe-Filtered: {$ref: '#/components/headers/X-Scribe-Filtered'}
            X-Scribe-Hint: {$ref: '#/components/headers/X-Scribe-Hint'}
            X-Scribe-Unreadable-Times: {$ref: '#/components/headers/X-Scribe-Unreadable-Times'}
            X-Scribe-Unreadable-Paths: {$ref: '#/components/headers/X-Scribe-Unreadable-Paths'}
            X-Scribe-Index: {$ref: '#/components/headers/X-Scribe-Index'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/List'}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/Entry'}}
            application/vnd.scribe.list: {schema: {$ref: '#/components/schemas/BinaryList'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/watch:
    get:
      operationId: watch
      summary: Stream new entries as they are committed
      parameters:
        - $ref: '#/components/parameters/from'
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/from_time'
        - $ref: '#/components/parameters/op'
        - $ref: '#/components/parameters/where'
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/unreadable_times'
        - $ref: '#/components/parameters/unreadable_paths'
        - $ref: '#/components/parameters/subject_id'
        - $ref: '#/components/parameters/json'
        - $ref: '#/components/parameters/keys_only'
        - $ref: '#/components/parameters/index_rows'
        - $ref: '#/components/parameters/stored'
        - $ref: '#/components/parameters/whole_batches'
        - {name: until, in: query, schema: {type: integer, format: int64, minimum: 0}, description: End the watch once it has sent all events below this seq.}
        - {name: erasures, in: query, schema: {$ref: '#/components/schemas/Flag'}, description: "Also send an `erasure` event when a subject is erased. The default is 1 for Server-Sent Events without index_rows."}
        - {name: expiries, in: query, schema: {$ref: '#/components/schemas/Flag'}, description: "Also send an `erasure` event with `expired` when a subject's older values expire. As a Server-Sent Event, its type is `expiry`. Not with `index_rows`."}
        - $ref: '#/components/parameters/rejected_to_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/Last-Event-ID'
      responses:
        '200':
          description: "An optional `notice` event, `entry` events (`batch` events with whole_batches) and an optional `end` event. NDJSON has only the data of the last two, with empty lines as heartbeats. An `unreadable_times` event lists values whose time the filter could not read; NDJSON has it on request. An `unreadable_paths` event does the same for paths, and is only sent on request."
          headers:
            X-Scribe-From: {$ref: '#/components/headers/X-Scribe-From'}
            X-Scribe-Position: {$ref: '#/components/headers/X-Scribe-Position'}
            X-Scribe-Beyond-End: {$ref: '#/components/headers/X-Scribe-Beyond-End'}
            X-Scribe-Cluster: {$ref: '#/components/headers/X-Scribe-Cluster'}
            X-Scribe-Filtered: {$ref: '#/components/headers/X-Scribe-Filtered'}
            X-Scribe-Hint: {$ref: '#/components/headers/X-Scribe-Hint'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            text/event-stream: {schema: {$ref: '#/components/schemas/WatchEvent'}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/WatchEvent'}}
        default: {$ref: '#/components/responses/Problem'}
  /verify/{key}:
    get:
      operationId: verify
      summary: Prove that a version is in the ledger
      description: "While no member can sign a checkpoint that covers the entry, this and the other proof routes return 503 `no_signer`. With the header `X-Scribe-Signature: optional`, a proof of an entry or a range has an unsigned checkpoint instead."
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/seq'
        - $ref: '#/components/parameters/rejected_as_of_seq'
        - $ref: '#/components/parameters/rejected_as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The proof.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Proof'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/consistency:
    get:
      operationId: proveConsistency
      summary: Prove that the ledger has only grown between two sizes
      parameters:
        - $ref: '#/components/parameters/from_size'
        - $ref: '#/components/parameters/to'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: An RFC 6962 consistency proof.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/ConsistencyProof'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/state:
    post:
      operationId: proveState
      summary: Prove keys, ranges and histories in one state
      description: >-
        The request and the response are binary; see docs/reference/format/state-proof.md. After
        409 proof_unavailable, use the JSON proofs.
      parameters:
        - {name: following, in: query, schema: {type: integer, minimum: 0, maximum: 2048}, description: The number of entries after the requested state to prove too.}
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
        - $ref: '#/components/parameters/If-Position'
      requestBody:
        required: true
        content:
          application/vnd.scribe.state-proof: {schema: {type: string, format: binary}}
      responses:
        '200':
          description: The state proof.
          headers:
            X-Scribe-List: {$ref: '#/components/headers/X-Scribe-List'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/vnd.scribe.state-proof: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/audits:
    get:
      operationId: listAudits
      summary: List each auditor's newest confirmation
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The ledger's size, and the confirmations; see docs/reference/format/audit.md.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json:
              schema:
                type: object
                required: [tree_size, audits]
                properties:
                  tree_size: {type: integer, format: int64}
                  audits:
                    type: array
                    items:
                      type: object
                      required: [auditor, checkpoint, tree_size, time]
                      properties:
                        auditor: {type: string}
                        checkpoint: {type: string}
                        tree_size: {type: integer, format: int64}
                        time: {$ref: '#/components/schemas/Time'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: recordAudit
      summary: Store a checkpoint that an auditor has cosigned
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [auditor, checkpoint], properties: {auditor: {type: string}, checkpoint: {type: string}}}
      responses:
        '204': {description: The ledger has this confirmation or a later one.}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/audit:
    post:
      operationId: proveAudit
      summary: Prove entries under an auditor's confirmation
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [auditor, seqs]
              properties: {auditor: {type: string}, seqs: {type: array, items: {type: integer, format: int64}}}
      responses:
        '200':
          description: The field audit of an evidence file.
          content:
            application/json:
              schema:
                type: object
                required: [checkpoint, proofs]
                properties:
                  checkpoint: {type: string}
                  proofs: {type: array, items: {type: array, items: {$ref: '#/components/schemas/Hash'}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/answer:
    post:
      operationId: proveAnswer
      summary: Read with a proof of each entry, and a signature that the result is complete
      description: The proof shows no other entry; see docs/reference/format/answer.md.
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
        - $ref: '#/components/parameters/If-Position'
        - $ref: '#/components/parameters/values'
        - {name: reservations, in: query, schema: {type: boolean}, description: With values add the reservation of each included capture without data.}
        - {name: ledger_tree, in: query, schema: {type: boolean}, description: Prove the included entries in the ledger tree and omit their values.}
      requestBody:
        required: true
        content:
          application/vnd.scribe.answer: {schema: {type: string, format: binary}}
      responses:
        '200':
          description: The signed answer.
          headers:
            X-Scribe-List: {$ref: '#/components/headers/X-Scribe-List'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/vnd.scribe.answer: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/latest/{key}:
    get:
      operationId: proveLatest
      summary: Prove the newest version of a key or its absence
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/as_of'
        - name: since
          in: query
          description: >-
            The size of a checkpoint that the caller knows. The response includes the consistency
            proof between that size and its own checkpoint, unless they are equal or this node has
            fewer entries.
          schema: {type: integer, minimum: 0}
        - name: tail
          in: query
          description: >-
            Extend the proof to its checkpoint with the entries from as_of onwards. The tail is
            omitted if it is too long or has keys outside the caller's prefixes.
          schema: {type: boolean}
        - name: value
          in: query
          description: Include the newest value, if it is smaller than 32 KiB and the caller may read it.
          schema: {type: boolean}
        - $ref: '#/components/parameters/rejected_seq'
        - $ref: '#/components/parameters/rejected_as_of_seq'
        - $ref: '#/components/parameters/rejected_as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The proof.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/LatestProof'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/history/{key}:
    get:
      operationId: proveHistory
      summary: Prove consecutive versions of a key, starting with the newest as of a seq or time
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/as_of'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/rejected_seq'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The proof, in the form of a range proof. It ends with the segment in which the limit is reached.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/RangeProof'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/access:
    get:
      operationId: proveAccess
      summary: Prove the definition of the caller's access key
      parameters:
        - {name: if_limited, in: query, description: Prove only an access key with prefixes., schema: {$ref: '#/components/schemas/Flag'}}
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The proof. An unprotected ledger responds with 404.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessProof'}}
        '204': {description: 'With if_limited, the caller has no prefixes.'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/range:
    get:
      operationId: proveRange
      summary: Prove the complete contents of a key range
      parameters:
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/start'
        - $ref: '#/components/parameters/end'
        - $ref: '#/components/parameters/as_of'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - name: as_of_seq
          in: query
          description: Prove the versions that were newest at this seq. The proof may end earlier.
          schema: {type: integer, minimum: 0}
        - name: compact
          in: query
          description: Replace the versions that a verifier does not need with subtree hashes.
          schema: {$ref: '#/components/schemas/Flag'}
        - $ref: '#/components/parameters/rejected_as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The proof.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
            X-Scribe-List: {$ref: '#/components/headers/X-Scribe-List'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/RangeProof'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/evidence:
    get:
      operationId: proveEvidence
      summary: Make an evidence file for a key range and a period
      description: >-
        Without an end, or with an end in the future, the period ends now, and the claim states the
        real end. The request needs either `extract` or `neighbors`.
      parameters:
        - $ref: '#/components/parameters/extract'
        - name: neighbors
          in: query
          description: Make a file that needs no write, and reveals the records next to its range.
          schema: {$ref: '#/components/schemas/Flag'}
        - $ref: '#/components/parameters/total'
        - $ref: '#/components/parameters/prefix'
        - name: partial_prefix
          in: query
          description: Confirms all keys, or a prefix that would get 400 `unsafe_prefix`, such as one without a final separator.
          schema: {$ref: '#/components/schemas/Flag'}
        - $ref: '#/components/parameters/start'
        - $ref: '#/components/parameters/end'
        - name: history
          in: query
          description: Include every version in the period, instead of the newest version of each live key.
          schema: {$ref: '#/components/schemas/Flag'}
        - name: values
          in: query
          description: Include the values.
          schema: {$ref: '#/components/schemas/Flag'}
        - name: as_of_time
          in: query
          description: The last moment of the period. Excludes from_time and to_time.
          schema: {type: string, format: date-time}
        - name: from_time
          in: query
          description: The start of the period, inclusive.
          schema: {type: string, format: date-time}
        - name: to_time
          in: query
          description: The end of the period, exclusive.
          schema: {type: string, format: date-time}
      responses:
        '200':
          description: The document.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Evidence'}}
            application/vnd.scribe.evidence+json: {schema: {$ref: '#/components/schemas/ExtractEvidence'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/index/{name}:
    get:
      operationId: proveIndex
      summary: Prove the answer to an index query
      description: >-
        Without limit, start and end, the response is an evidence file. The response can show the answer to be complete
        only with `supplement=1`. With `limit`, it proves one page. An archive reader returns `422 period_not_provable` if `as_of`
        or the index's definition is in its last segment. See docs/reference/format/index-proof.md and
        docs/reference/api.md#evidence.
      parameters:
        - $ref: '#/components/parameters/index_name'
        - {name: eq, in: query, explode: true, schema: {type: array, items: {type: string}},
           description: "The values of the leading fields, in order."}
        - {name: from, in: query, schema: {type: string}, description: The lowest value of the next field.}
        - {name: to, in: query, schema: {type: string}, description: The value of the next field before which the answer ends.}
        - {name: history, in: query, schema: {$ref: '#/components/schemas/Flag'},
           description: Also include the versions that were replaced or deleted.}
        - {name: values, in: query, schema: {$ref: '#/components/schemas/Flag'}, description: Include the values.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1},
           description: "Prove only a page with at most this many results. Values above 10,000 are capped."}
        - {name: reverse, in: query, schema: {$ref: '#/components/schemas/Flag'}, description: Prove the last page instead of the first.}
        - {name: start, in: query, schema: {type: string}, description: "The end of the previous page, as percent-encoded bytes."}
        - {name: end, in: query, schema: {type: string}, description: "With reverse, the start of the previous page."}
        - {name: supplement, in: query, schema: {$ref: '#/components/schemas/Flag'}, description: Cover the supplement of the index too.}
        - $ref: '#/components/parameters/extract'
        - $ref: '#/components/parameters/total'
        - {name: view, in: query, allowEmptyValue: true, schema: {type: string},
           description: "Respond with a state proof, for a client that holds this view. It is in unpadded base64url, and can be empty. It excludes extract."}
        - $ref: '#/components/parameters/as_of'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/rejected_as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The document.
          headers:
            X-Scribe-List: {$ref: '#/components/headers/X-Scribe-List'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/IndexProof'}}
            application/vnd.scribe.evidence+json: {schema: {$ref: '#/components/schemas/ExtractEvidence'}}
            application/vnd.scribe.state-proof: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/erasure:
    post:
      operationId: proveErasures
      summary: Prove the erasures of many subjects under a checkpoint that the client has
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [subject_ids, size]
              properties:
                subject_ids: {type: array, description: From 1 to 1000 ids., items: {$ref: '#/components/schemas/SubjectID'}}
                size: {type: integer, format: int64, minimum: 1, description: The size of the checkpoint.}
      responses:
        '200':
          description: >-
            Each subject's newest status among the first `size` entries, in the order of the ids.
            Subjects that have no erasure, or that the caller may not see, are omitted.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json:
              schema:
                type: object
                required: [erasures]
                properties:
                  erasures: {type: array, items: {$ref: '#/components/schemas/EvidenceErasure'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/proof/erasure/{id}:
    get:
      operationId: proveErasure
      summary: Prove that a subject's erasure is recorded
      parameters:
        - {name: id, in: path, required: true, schema: {$ref: '#/components/schemas/SubjectID'}}
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The receipt. If nothing is erased, the code is `subject_not_found`.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/ErasureReceipt'}}
        default: {$ref: '#/components/responses/Problem'}
  /checkpoint:
    get:
      operationId: checkpoint
      summary: Read the latest signed checkpoint
      description: >-
        A write appears in the checkpoint within one second. The route returns 404 before the first checkpoint. `current=1` does
        not wait with `consistency=stale` or on an archive reader.
      parameters:
        - name: current
          in: query
          description: Wait for a signed checkpoint that covers every committed entry.
          schema: {$ref: '#/components/schemas/Flag'}
        - name: as_of_time
          in: query
          description: >-
            If this time is before the leader's clock, first wait until every write up to it is
            committed. It does not select the checkpoint, and has no effect on a stale read.
          schema: {type: string, format: date-time}
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: A C2SP signed note.
          headers:
            X-Scribe-Signed-Time: {$ref: '#/components/headers/X-Scribe-Signed-Time'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /checkpoint/key:
    get:
      operationId: verifierKeys
      summary: Read the ledger's verifier keys
      description: >-
        Lists the active verifier keys, newest first.
      security: []
      responses:
        '200':
          description: One line per active signing key.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /checkpoint/key/changes:
    get:
      operationId: keyChanges
      summary: List the signing key changes
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The last 256 changes, as signed notes.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/KeyChanges'}}
        default: {$ref: '#/components/responses/Problem'}
  /tile/{tile}:
    get:
      operationId: tile
      summary: Read a tile or an entry bundle
      description: >-
        Serves hashes and records as C2SP tlog-tiles (https://c2sp.org/tlog-tiles), at any partial width. See
        docs/reference/format/record.md.
      parameters:
        - $ref: '#/components/parameters/tile'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The tile or bundle, in C2SP tlog-tiles format.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/manifest:
    get:
      operationId: manifest
      summary: Read the manifest
      responses:
        '200':
          description: This node's manifest.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Manifest'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/segments:
    get:
      operationId: segments
      summary: List the segments
      responses:
        '200':
          description: The segments, in seq order.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Segments'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/seal:
    post:
      operationId: seal
      summary: Write all committed entries to segments
      responses:
        '200':
          description: The operation has completed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Sealed'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/compact:
    post:
      operationId: compact
      summary: Compact segments
      description: >-
        `segments` lists the new segments, `merged` counts those that they replaced, and `left` all that now exist.
      parameters:
        - $ref: '#/components/parameters/full'
      responses:
        '200':
          description: The operation has completed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Compacted'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tier:
    get:
      operationId: tierStatus
      summary: Describe the cold tier
      description: >-
        Contacts neither other nodes nor the store. `waiting*` describes segments that are eligible for upload, `local_*` those
        with a local file, and `cold_*` those only in the store.
      responses:
        '200':
          description: This node's view of the cold tier.
          content:
            application/json: {schema: {$ref: '#/components/schemas/TierStatus'}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: tier
      summary: Upload segments and publish the archive
      description: >-
        The leader uploads and publishes. `published` counts the archive's entries. Any failure, or another owner of the archive,
        is 502 `cold_unavailable`.
      parameters:
        - $ref: '#/components/parameters/evict'
      responses:
        '200':
          description: The operation has completed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Tiered'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/stores:
    get:
      operationId: inspectStores
      summary: Show who owns the stores, and the archive's entries that this ledger lacks
      responses:
        '200':
          description: The archive was compared with the ledger.
          content:
            application/json: {schema: {$ref: '#/components/schemas/StoreOwners'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/stores/take:
    post:
      operationId: takeStores
      summary: Make this cluster the owner of its archive and key store
      description: >-
        A rejection is 409 `membership_conflict`.
      parameters:
        - {name: discard_former, in: query, schema: {$ref: '#/components/schemas/Flag'},
           description: Also give up the data that only the former owner needs.}
      responses:
        '200':
          description: This cluster owns the stores.
          content:
            application/json: {schema: {$ref: '#/components/schemas/StoreOwners'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/checklist:
    post:
      operationId: markChecklist
      summary: Declare the original cluster lost, or acknowledge a step after a restore or a recovery
      description: >-
        Records a `mark` in the steps after a restore, a recovery or a failover. A ledger without such steps responds with 409
        `membership_conflict`. See docs/reference/backups.md#steps-after-a-restore-or-a-recovery.
      parameters:
        - {name: mark, in: query, required: true, schema: {type: string},
           description: 'original-lost, or the mark of a step: erasures, access, accounts, holds, verifier-key or no-backup.'}
      responses:
        '200':
          description: A quorum has stored the mark.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Checklist'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/scrub:
    post:
      operationId: scrub
      summary: Verify segment copies and repair corrupt ones
      responses:
        '200':
          description: The operation has completed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Scrubbed'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/backup:
    post:
      operationId: backup
      summary: Seal, then send the data that is missing from a backup
      description: >-
        With `subject_keys`, it fails if the key store lacks a needed key. A backup counts as completed
        only after `/v1/admin/backup/complete`. See docs/alerts.md#scribebackupoverdue.
      requestBody:
        content:
          application/json: {schema: {$ref: '#/components/schemas/BackupRequest'}}
      responses:
        '200':
          description: "A snapshot for `scribe backup`."
          content:
            application/x-tar: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/backup/complete:
    post:
      operationId: confirmBackup
      summary: Report that a backup was completed
      responses:
        '204': {description: The time is recorded.}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/failback:
    get:
      operationId: failbackState
      summary: Report whether this node is fenced, and which tails it has saved
      responses:
        '200':
          description: The node's failback state.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Failback'}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: failback
      summary: Make this fenced node save its unreplicated writes and join the current cluster
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/FailbackOrder'}}
      responses:
        '200':
          description: The node's failback state.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Failback'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/reconcile:
    get:
      operationId: listKeyedWrites
      summary: List the remembered writes that have an idempotency key
      parameters:
        - {name: from, in: query, description: The first seq to list., schema: {type: integer, format: int64, minimum: 0}}
        - {name: key, in: query, schema: {type: string},
           description: "Also list the retained write with this key, in the form that the log has. Only the first 16 bytes of its request hash are set. Repeatable."}
      responses:
        '200':
          description: "The list for `scribe reconcile`."
          content:
            application/json:
              schema:
                type: object
                required: [from, tree_size, claims]
                properties:
                  from: {type: integer, format: int64, description: The seq from which the list is complete.}
                  tree_size: {type: integer, format: int64}
                  writes: {type: string, description: "The writes, encoded as in the manifest, in base64."}
                  claims: {type: boolean, description: Whether the cluster accepts the POST request.}
                  rejected_at: {type: array, items: {type: integer, format: int64}, description: "For each key, the time of its last final rejection in microseconds, or 0."}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: reconcile
      summary: Append writes of a former cluster under their original idempotency keys
      description: Requires `X-Scribe-Commit`, by which the caller states that it recognizes balances with commitments.
      parameters:
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Commit'
        - $ref: '#/components/parameters/X-Scribe-Inherit-Subject'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [batch]
              properties:
                claims: {type: string, description: "The idempotency keys, encoded as in the log, in base64."}
                batch: {$ref: '#/components/schemas/Batch'}
      responses:
        '201':
          description: The operations were appended with consecutive seqs.
          headers:
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
          content:
            application/json:
              schema:
                type: object
                required: [first_seq, count]
                properties:
                  first_seq: {type: integer, format: int64}
                  count: {type: integer, format: int64}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tail/{cluster}:
    get:
      operationId: tail
      summary: Download this node's history of a former cluster
      parameters:
        - {name: cluster, in: path, required: true, schema: {type: string}}
        - {name: from, in: query, description: The first seq to send. A saved tail is always sent in full., schema: {type: integer, format: int64, minimum: 0}}
      responses:
        '200':
          description: "A tail for `scribe reconcile`."
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/debug/{part}:
    get:
      operationId: debugPart
      summary: Read this node's recent log lines, its settings or a profile, without secrets
      parameters:
        - {name: part, in: path, required: true, schema: {type: string, enum: [log, config, goroutines, heap, cpu]}}
        - {name: seconds, in: query, description: The duration of a CPU profile., schema: {type: integer, minimum: 1, maximum: 30, default: 1}}
      responses:
        '200':
          description: Text, or a pprof profile for heap and cpu.
          content:
            text/plain: {schema: {type: string}}
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/indexes:
    post:
      operationId: addIndex
      summary: Add or rebuild an index; existing documents are indexed in the background
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/NewFieldIndex'}}
      responses:
        '201':
          description: The index, which may have existed with the same definition.
          content:
            application/json: {schema: {$ref: '#/components/schemas/FieldIndex'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/indexes/{name}:
    delete:
      operationId: dropIndex
      summary: Drop an index; its rows stay in the ledger
      parameters:
        - $ref: '#/components/parameters/index_name'
      responses:
        '200':
          description: The operation has completed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Revoked'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/subjects/erased:
    post:
      operationId: findErasedSubjects
      summary: Find the subjects that were ever erased
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [subjects]
              properties:
                subjects: {type: array, minItems: 1, maxItems: 256, items: {$ref: '#/components/schemas/Subject'}}
                keys: {type: array, items: {type: string}, description: 'For each subject, the key to write or its first 512 bytes, which decide the tenant.'}
      responses:
        '200':
          description: One result for each name.
          content:
            application/json:
              schema:
                type: object
                required: [erased]
                properties:
                  erased: {type: array, items: {type: boolean}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/subjects/records:
    post:
      operationId: listSubjectRecords
      summary: List the versions that are encrypted for a person
      parameters:
        - $ref: '#/components/parameters/keys_only'
        - $ref: '#/components/parameters/json'
        - {name: indexed_only, in: query, schema: {type: boolean}, description: Start after the last segment that has no subject index.}
        - {name: plaintext_keys, in: query, schema: {type: boolean}, description: Omit repeated keys and those that have no put without a subject.}
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SubjectRequest'}}
      responses:
        '200':
          description: A page of entries in seq order, or one entry per line for NDJSON.
          headers:
            X-Scribe-Plaintext-Versions: {schema: {type: integer, minimum: 0}, description: The number of puts without a subject under the keys of this page. It is omitted if it is unknown.}
            X-Scribe-Searched-From: {schema: {type: integer, format: int64, minimum: 1}, description: The entries before this seq were skipped.}
            X-Scribe-Position: {$ref: '#/components/headers/X-Scribe-Position'}
            X-Scribe-Filtered: {$ref: '#/components/headers/X-Scribe-Filtered'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/List'}}
            application/x-ndjson: {schema: {$ref: '#/components/schemas/Entry'}}
            application/vnd.scribe.list: {schema: {$ref: '#/components/schemas/BinaryList'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/subjects:
    get:
      operationId: listSubjects
      summary: List the subjects that were erased or held, or have expired values
      description: >-
        Lists the erased, expired and held subjects, or with `held=1` only the holds. An item with `marker` is no person, but a
        replay needs it. In a protected ledger, the revocations follow the last subject, so a page can have no subject. Save all
        pages. See docs/reference/key-store.md.
      parameters:
        - {name: held, in: query, schema: {$ref: '#/components/schemas/Flag'}, description: List only the legal holds.}
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: A page of statuses, in the order of their ids.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatuses'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/subjects/describe:
    post:
      operationId: describeSubject
      summary: Describe a subject
      description: >-
        `live_keys` counts the subject's keys that are not erased. For a name without a tenant, `namesakes` or the detail of a 404
        names the tenants that have it, and `tenant` the one that is described. `"writer_prefixes":true` also lists the writers
        whose values an erasure would reach; with two or more, the name may stand for different people. See
        docs/reference/tenants.md#names-without-a-tenant.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SubjectRequest'}}
      responses:
        '200':
          description: The status, with `live_keys`.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatus'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/subjects/erase:
    post:
      operationId: eraseSubject
      summary: Erase all values of a subject
      description: >-
        202 means that the erasure is pending. The `receipt` names the subject only if the request did. For the `User-Agent` of
        the Python and TypeScript clients, a 202 calls it `pending_receipt`, because their older versions reject an incomplete
        `receipt`. After an error, repeat the request, because the erasure may have started. See
        docs/guides/erasure.md#pending-erasures and docs/reference/format/erasure.md#receipts.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SubjectRequest'}}
      responses:
        '200':
          description: The keys are destroyed. The status has a `receipt`, unless no member can sign, and `left` if values of the name may remain.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatus'}}
        '202':
          description: The values are erased, and the keys will be destroyed later. Otherwise as for 200.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatus'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/subjects/plaintext:
    post:
      operationId: continuePlaintextSearch
      summary: Continue the count of the plaintext that an erasure has left
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [cursor]
              properties:
                cursor: {type: string, description: The `next` of the preceding part.}
      responses:
        '200':
          description: The next part.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Plaintext'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/subjects/hold:
    post:
      operationId: holdSubject
      summary: Place a legal hold on a subject
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SubjectRequest'}}
      responses:
        '200':
          description: The new status.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatus'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/subjects/release:
    post:
      operationId: releaseSubject
      summary: Release a legal hold
      description: Fails with 409 `legal_hold` if the subject has no hold of its own, but another hold covers it.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SubjectRequest'}}
      responses:
        '200':
          description: The new status.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatus'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/subjects/replay:
    post:
      operationId: replaySubject
      summary: Repeat an erasure or a hold that a restore has lost
      description: >-
        Advances a subject's status to one that was listed before a restore. It never releases a hold. After the last status, make
        the mark `erasures` at /v1/admin/checklist, so that the ledger serves the values that it withholds.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SubjectReplay'}}
      responses:
        '202':
          description: The new status. The keys will be destroyed later.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatus'}}
        '200':
          description: The new status.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SubjectStatus'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/revocations:
    post:
      operationId: replayRevocations
      summary: Repeat revocations, rotations and closings that a restore has lost
      description: >-
        Removes the access that the `revocations` of /v1/admin/subjects have ended, and erases nothing. It is safe to repeat.
        Unless an outcome is `own_key` or `last_admin`, make the mark `access` at /v1/admin/checklist after the last one.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [ledger_id, revocations]
              properties:
                ledger_id: {type: string}
                revocations: {type: array, minItems: 1, maxItems: 64, items: {$ref: '#/components/schemas/Revocation'}}
      responses:
        '200':
          description: One result for each revocation.
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      required: [name, outcome]
                      properties:
                        name: {type: string, description: The access key or the tenant.}
                        outcome:
                          type: string
                          enum: [unchanged, revoked, needs_secret, closed, other_tenant, own_key, last_admin]
                          description: >-
                            With `needs_secret`, the access key has only replaced secrets. With `other_tenant`, the name or a prefix
                            was given out after the closing. With `own_key` and `last_admin`, the credential is still valid.
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keystore/backup:
    get:
      operationId: backUpKeyStore
      summary: Download the key store
      responses:
        '200':
          description: One object per line, and then their number.
          content:
            application/x-ndjson: {schema: {$ref: '#/components/schemas/KeyStoreLine'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keystore/restore:
    post:
      operationId: restoreKeyStore
      summary: Add objects of a backup to the key store
      description: >-
        Takes up to 1,000 objects of `keystore/backup`, in order. Call `keystore/sweep` after the last.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/KeyStoreObjects'}}
      responses:
        '200':
          description: The objects are durable. Erased keys are skipped.
          content:
            application/json: {schema: {$ref: '#/components/schemas/KeyStoreRestored'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keystore/sweep:
    post:
      operationId: sweepKeyStore
      summary: Destroy erased keys that have reappeared, and record lost erasures
      description: >-
        Runs the sweep. `held` counts lost erasures that a legal hold keeps from being recorded. See
        docs/reference/key-store.md#after-a-restore.
      responses:
        '200':
          description: The numbers of subjects.
          content:
            application/json: {schema: {$ref: '#/components/schemas/KeyStoreSwept'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keystore/loss:
    post:
      operationId: recordKeyLoss
      summary: Give up the subject keys that the key store lacks
      parameters:
        - {name: dry_run, in: query, schema: {type: boolean}, description: Report what would be given up and change nothing.}
        - {name: whole_store, in: query, schema: {type: boolean}, description: Give up all keys if the keyring or the master key is lost.}
      responses:
        '200':
          description: What was given up.
          content:
            application/json: {schema: {$ref: '#/components/schemas/KeyLoss'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keystore/rotate:
    post:
      operationId: rotateMasterKey
      summary: Wrap the keyring with the first master key
      description: >-
        Returns 409 if the new master key already encrypts the keyring.
      responses:
        '200':
          description: The keyring's new version.
          content:
            application/json: {schema: {$ref: '#/components/schemas/KeyringVersion'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants:
    get:
      operationId: listTenants
      summary: List the tenants that the caller manages, by name
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: A page of tenants.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json:
              schema:
                type: object
                required: [tenants]
                properties:
                  tenants: {type: array, items: {$ref: '#/components/schemas/TenantRecord'}}
                  next: {type: string, description: The cursor of the next page.}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: createTenant
      summary: Record a tenant and its prefixes
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              properties:
                name: {type: string}
                prefixes: {type: array, items: {type: string}, nullable: true, description: The default is the name and a slash.}
                partial_prefix: {type: boolean, description: 'Confirms a prefix that would get 400 `unsafe_prefix`, such as one without a final separator.'}
                months: {type: integer, minimum: 0, maximum: 1200, description: 'The retention of the new tenant. A repetition with other months gets 409 `tenant_conflict`. 0 sets none.'}
                if_absent: {type: boolean, description: 'Report `tenant_exists` instead of `tenant_conflict` for a tenant that is closed, or has another creator or other prefixes.'}
                exist_ok: {type: boolean, description: 'Succeed if the same access key has created this tenant before, instead of 409 `tenant_exists`.'}
                creation_id: {type: string, minLength: 1, maxLength: 64, description: 'Random for each creation, so that its own retry succeeds. The default is the `Idempotency-Key`.'}
      responses:
        '201':
          description: The tenant is recorded. With `exist_ok`, a repetition by the same access key succeeds too, with `existed`.
          content:
            application/json: {schema: {$ref: '#/components/schemas/TenantRecord'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{name}:
    get:
      operationId: getTenant
      summary: Describe a tenant
      description: An access key of the tenant gets the retention and its own prefixes, but no access keys, creator or hold.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        '200':
          description: The tenant.
          content:
            application/json: {schema: {$ref: '#/components/schemas/TenantRecord'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{name}/close:
    post:
      operationId: closeTenant
      summary: Revoke a tenant's access keys, and erase some of its subjects
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - $ref: '#/components/parameters/cursor'
      responses:
        '200':
          description: The result for one part of the tenant's entries.
          content:
            application/json:
              schema:
                type: object
                required: [erased, pending, held, other_subjects, unencrypted]
                properties:
                  erased: {type: integer, description: The subjects that this request has erased.}
                  pending: {type: integer, description: Those of them whose keys will be destroyed later.}
                  held: {type: array, items: {type: string}, description: The ids of the subjects that a legal hold keeps readable.}
                  other_subjects: {type: array, items: {type: string}, description: "The ids of readable subjects that are not the tenant's."}
                  unencrypted: {type: integer, format: int64, description: The puts without a subject.}
                  plaintext: {$ref: '#/components/schemas/Plaintext'}
                  tenant_hold: {type: boolean, description: 'Present if the whole tenant is held, so that nothing was erased.'}
                  remains: {$ref: '#/components/schemas/Remains'}
                  next: {type: string, description: Repeat the request with this cursor.}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{name}/hold:
    post:
      operationId: holdTenant
      summary: Put a whole tenant under a legal hold
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        '200':
          description: The tenant.
          content:
            application/json: {schema: {$ref: '#/components/schemas/TenantRecord'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{name}/release:
    post:
      operationId: releaseTenant
      summary: Release a tenant's legal hold, but not those of its subjects
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        '200':
          description: The tenant.
          content:
            application/json: {schema: {$ref: '#/components/schemas/TenantRecord'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{name}/retention:
    post:
      operationId: setRetention
      summary: Set after how many months a tenant's values expire
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [months]
              properties:
                months: {type: integer, minimum: 0, maximum: 1200, description: 0 removes the retention.}
                shorten: {type: boolean, description: 'Confirms fewer months, which take effect after seven days. Without it, they get 409 `confirmation_required`.'}
                replay: {type: boolean, description: Apply a saved retention only if it is longer.}
                next_months: {type: integer, minimum: 0, description: 'With replay, the pending shortening of the saved retention.'}
      responses:
        '200':
          description: The tenant.
          content:
            application/json: {schema: {$ref: '#/components/schemas/TenantRecord'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/expiry:
    post:
      operationId: expire
      summary: Expire some of the values whose retention has ended
      description: Safe to retry. If expiry cannot run, the response is 409 `expiry_blocked`, except in a dry run.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: Without a tenant, the request covers all tenants that have a retention.
              properties:
                tenant: {$ref: '#/components/schemas/Tenant'}
                dry_run: {type: boolean, description: "Change nothing, and read all of the tenants' entries for `preview`."}
                cursor: {type: string, description: The `next` of the previous response.}
      responses:
        '200':
          description: The result for one part of the work.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Expiry'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/expiry/resume:
    post:
      operationId: resumeExpiry
      summary: End the pause of expiry that follows a restore, a recovery or a failover
      responses:
        '200':
          description: Expiry is not paused.
          content:
            application/json:
              schema:
                type: object
                required: [paused]
                properties:
                  paused: {type: boolean}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keys:
    get:
      operationId: listAccessKeys
      summary: List the access keys
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
      responses:
        '200':
          description: The access keys, without their secrets.
          headers:
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessKeys'}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: addAccessKey
      summary: Create an access key; the first one protects the ledger
      description: >-
        `neighbor_proofs` requires `prefixes`, `manage_subjects` a tenant, `append_only` a writer, and `allow_adds` an append-only
        key. The entry of a tenant's or append-only key has an `expires` in 1970, so that older members reject it, and its real
        expiry in `valid_until`. `open_tenants` requires a writer without a tenant. The entry of such a key has both times in
        1970, and its real expiry in `open_tenants_until`. An access key with `certificate` gets no secret, unless it is the
        ledger's first. The first access key must be a non-expiring admin, because it creates the others. Its request can set
        `reserved_prefix`. A client can generate the secret and send `secret_sha256`, the hex SHA-256 of the 32 bytes that its 52
        base32 characters encode. The request is then safe to retry. Do so for the first access key, and authenticate a retry with
        that secret. See docs/guides/tenants.md and docs/operations/security.md#limit-a-backend-to-open-tenants.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/NewAccessKey'}}
      responses:
        '201':
          description: The access key. Its secret is returned only in this response.
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessKey'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keys/{name}:
    delete:
      operationId: revokeAccessKey
      summary: Revoke an access key
      parameters:
        - $ref: '#/components/parameters/name'
      responses:
        '200':
          description: The operation has completed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Revoked'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keys/{name}/rotate:
    post:
      operationId: rotateAccessKey
      summary: Replace the secret of an access key
      description: >-
        A rotation keeps the previous secrets valid for `overlap`, by default `"24h"`. An access key that has expired, or that
        has only a certificate, gets 409 `access_key_conflict`.
      parameters:
        - $ref: '#/components/parameters/name'
      requestBody:
        content:
          application/json: {schema: {$ref: '#/components/schemas/Rotation'}}
      responses:
        '200':
          description: The access key. Its secret is returned only in this response.
          content:
            application/json: {schema: {$ref: '#/components/schemas/AccessKey'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/signing/rotate:
    post:
      operationId: rotateSigningKey
      summary: Replace the signing key
      description: >-
        Takes the options of a rotation: `overlap`, `lost`, and `key`, the public half of a key in `signing.key_file`. If
        `replaces` is set and is not the ledger's newest public key, nothing changes, which makes the request safe to retry. See
        docs/guides/signing.md#rotate-the-key.
      requestBody:
        content:
          application/json: {schema: {$ref: '#/components/schemas/SigningRotation'}}
      responses:
        '200':
          description: The operation has completed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SigningKey'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/status:
    get:
      operationId: status
      summary: Describe this node and the members
      description: >-
        Only the leader knows other members' `healthy`, `match_index` and `lag`; every node reports liveness. `level` is the
        cluster's feature level, or the highest that a member supports. Only `GET /v1/admin/stores` has a current
        `surplus_entries`. See docs/reference/cluster.md#failure-detection and docs/reference/format/levels.md.
      responses:
        '200':
          description: This node's view of the cluster.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Status'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/members:
    get:
      operationId: members
      summary: List the members
      responses:
        '200':
          description: This node's view of the cluster.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Members'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/relay/{target}:
    get:
      operationId: relay
      summary: Read another member's health, status, metrics or debug data through this node
      description: The caller's credentials are checked here and are not passed on.
      parameters:
        - name: target
          in: path
          required: true
          description: A node id followed by /health, /cluster/status, /metrics, /metrics/prometheus or /v1/admin/debug/{part}, with unencoded slashes.
          schema: {type: string}
        - {name: seconds, in: query, description: The duration of a CPU profile., schema: {type: integer, minimum: 1, maximum: 30, default: 1}}
        - {$ref: '#/components/parameters/probe_keys'}
      responses:
        '200':
          description: The member's response.
          content:
            application/json: {schema: {type: object}}
            text/plain: {schema: {type: string}}
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/diagnosis:
    get:
      operationId: diagnosis
      summary: List the cluster's problems with their remedies
      description: Runs the checks of scribe doctor on the members that this node reaches within 3 seconds.
      responses:
        '200':
          description: The findings, most urgent first.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Diagnosis'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/leader:
    get:
      operationId: leader
      summary: Identify the leader
      responses:
        '200':
          description: This node's view of the cluster.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Leader'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/join:
    post:
      operationId: join
      summary: Add a member
      description: >-
        Adds a learner and, unless `learner` is true, promotes it once it has caught up. `instance` is the random id of the data
        directory; with it, the leader can assign the node id, and repeats that on a retry. Without it, the first new directory
        that uses the node id becomes the member.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Join'}}
      responses:
        '200':
          description: The change is committed, or was already in effect.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Changed'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/leave:
    post:
      operationId: leave
      summary: Remove a member
      description: >-
        Removes any member, even the leader. It needs `force` for the possibly last member that holds the signing key or opens the
        key store, and `accept_split_brain` for one that may have failed over. See
        docs/reference/failover.md#change-members-during-a-partition.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Leave'}}
      responses:
        '200':
          description: The change is committed, or was already in effect.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Changed'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/promote:
    post:
      operationId: promote
      summary: Promote a learner to a voter
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Node'}}
      responses:
        '200':
          description: The change is committed, or was already in effect.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Changed'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/demote:
    post:
      operationId: demote
      summary: Demote a voter other than the leader to a learner
      description: >-
        Returns 409 for the leader, or if the other responsive voters would not form a majority.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Node'}}
      responses:
        '200':
          description: The change is committed, or was already in effect.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Changed'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/transfer:
    post:
      operationId: transfer
      summary: Transfer leadership
      description: >-
        Without a `node_id`, picks the most up-to-date voter.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Transfer'}}
      responses:
        '200':
          description: The change is committed, or was already in effect.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Changed'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/upgrade/confirm:
    post:
      operationId: confirmUpgrade
      summary: Finalize an upgrade, after which no member can be downgraded
      responses:
        '200':
          description: The change is committed, or was already in effect.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Changed'}}
        default: {$ref: '#/components/responses/Problem'}
  /cluster/failover:
    post:
      operationId: failover
      summary: Plan or advance a failover to the surviving regions
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                region: {type: string, description: The region whose members become the voters. Defaults to this node's region.}
                cluster: {type: string, description: The cluster ID from the plan.}
                confirm: {type: boolean, description: Nothing is changed unless this is true.}
                force: {type: boolean}
                finish: {type: boolean, description: Never replace a failover that is already decided.}
                abort: {type: boolean}
                survivors: {type: array, items: {type: integer, format: int64, minimum: 1}, description: The survivors from the plan. Nothing is decided without them.}
      responses:
        '200':
          description: The state of the failover. Repeat a confirmed request until the state is done.
          content:
            application/json: {schema: {$ref: '#/components/schemas/FailoverPlan'}}
        default: {$ref: '#/components/responses/Problem'}
  /health:
    get:
      operationId: health
      summary: Check whether this node can serve requests
      security: []
      parameters:
        - {$ref: '#/components/parameters/probe_keys'}
      responses:
        '200':
          description: The check passed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Health'}}
        '503':
          description: The check failed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Health'}}
            application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
        default: {$ref: '#/components/responses/Problem'}
  /readyz:
    get:
      operationId: ready
      summary: Check whether this node should receive traffic
      security: []
      responses:
        '200':
          description: The check passed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Health'}}
        '503':
          description: The check failed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Health'}}
            application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
        default: {$ref: '#/components/responses/Problem'}
  /livez:
    get:
      operationId: live
      summary: Check whether the process is responsive
      security: []
      responses:
        '200':
          description: The check passed.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Alive'}}
        default: {$ref: '#/components/responses/Problem'}
  /metrics:
    get:
      operationId: metrics
      summary: Read the metrics
      responses:
        '200':
          description: A JSON summary, or Prometheus text if the Accept header prefers it.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Metrics'}}
            text/plain: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /metrics/prometheus:
    get:
      operationId: prometheus
      summary: Read the metrics as Prometheus text
      responses:
        '200':
          description: All metrics.
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/whoami:
    get:
      operationId: whoami
      summary: Describe the caller's access
      description: Credentials are optional, but an invalid access key is rejected.
      security: []
      responses:
        '200':
          description: The caller's access key, if any, and its permissions.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Caller'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/openapi.yaml:
    get:
      operationId: openAPI
      summary: Read this document
      responses:
        '200':
          description: The document.
          content:
            application/yaml: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /:
    get:
      operationId: index
      summary: List the routes
      responses:
        '200':
          description: The routes, or the web console if the Accept header prefers HTML. The console needs no credentials.
          content:
            application/json: {schema: {$ref: '#/components/schemas/Index'}}
            text/html: {schema: {type: string}}
        '302': {description: 'The console is at X-Forwarded-Prefix followed by /ui.'}
        default: {$ref: '#/components/responses/Problem'}
  /{key}:
    get:
      operationId: getShort
      summary: Read a value (short form; excludes the reserved words v1, health, livez, readyz, metrics, verify, cluster, checkpoint, tile, debug and ui)
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/seq'
        - $ref: '#/components/parameters/as_of_seq'
        - $ref: '#/components/parameters/as_of_time'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/max_staleness'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/Range'
        - $ref: '#/components/parameters/proof'
        - $ref: '#/components/parameters/stored'
      responses:
        '200':
          description: The value with its stored content type.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Time: {$ref: '#/components/headers/X-Scribe-Time'}
            X-Scribe-Subject: {$ref: '#/components/headers/X-Scribe-Subject'}
            X-Scribe-Subject-Id: {$ref: '#/components/headers/X-Scribe-Subject-Id'}
            X-Scribe-Salt: {$ref: '#/components/headers/X-Scribe-Salt'}
            Last-Modified: {$ref: '#/components/headers/Last-Modified'}
            X-Scribe-Proof: {$ref: '#/components/headers/X-Scribe-Proof'}
            X-Scribe-Signed-Time: {$ref: '#/components/headers/X-Scribe-Signed-Time'}
            Repr-Digest: {$ref: '#/components/headers/Repr-Digest'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            "*/*": {schema: {type: string, format: binary}}
        '206':
          description: The requested part of the value.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Time: {$ref: '#/components/headers/X-Scribe-Time'}
            X-Scribe-Subject: {$ref: '#/components/headers/X-Scribe-Subject'}
            X-Scribe-Subject-Id: {$ref: '#/components/headers/X-Scribe-Subject-Id'}
            X-Scribe-Salt: {$ref: '#/components/headers/X-Scribe-Salt'}
            Content-Range: {$ref: '#/components/headers/Content-Range'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
          content:
            "*/*": {schema: {type: string, format: binary}}
        '304':
          description: The client already has this version.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Time: {$ref: '#/components/headers/X-Scribe-Time'}
            X-Scribe-Subject: {$ref: '#/components/headers/X-Scribe-Subject'}
            X-Scribe-Subject-Id: {$ref: '#/components/headers/X-Scribe-Subject-Id'}
            X-Scribe-Salt: {$ref: '#/components/headers/X-Scribe-Salt'}
            X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
            X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: putShort
      summary: Append a version (short form; excludes the reserved words v1, health, livez, readyz, metrics, verify, cluster, checkpoint, tile, debug and ui)
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Unchanged-Since'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
        - $ref: '#/components/parameters/X-Scribe-Subject'
        - $ref: '#/components/parameters/X-Scribe-No-Subject'
        - $ref: '#/components/parameters/X-Scribe-Inherit-Subject'
      requestBody:
        content:
          "*/*": {schema: {type: string, format: binary}}
      responses:
        '201':
          description: The write is durable on a majority of the voters.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
            Location: {$ref: '#/components/headers/Location'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Receipt'}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteShort
      summary: Append a tombstone (short form; excludes the reserved words v1, health, livez, readyz, metrics, verify, cluster, checkpoint, tile, debug and ui)
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/write_since'
        - $ref: '#/components/parameters/prove'
        - $ref: '#/components/parameters/write_view'
        - $ref: '#/components/parameters/If-Match'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/If-Unchanged-Since'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/X-Scribe-Idempotency-Retention'
        - $ref: '#/components/parameters/X-Scribe-Resend-Age'
        - $ref: '#/components/parameters/X-Scribe-Rejections'
      responses:
        '200':
          description: The write is durable on a majority of the voters.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            X-Scribe-Seq: {$ref: '#/components/headers/X-Scribe-Seq'}
            X-Scribe-Replayed: {$ref: '#/components/headers/X-Scribe-Replayed'}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Receipt'}}
        default: {$ref: '#/components/responses/Problem'}
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer}
    basic: {type: http, scheme: basic, description: The access key's name as the user name and its secret as the password.}
  responses:
    Problem:
      description: An error. After 4xx, 503 or 507, a write was not applied. After `outcome_unknown`, retry it with the same Idempotency-Key.
      headers:
        ETag: {description: The newest version. Sent with status 412., schema: {type: string}}
        X-Scribe-Seq: {description: The seq of the newest version or tombstone., schema: {type: integer}}
        X-Scribe-Applied: {$ref: '#/components/headers/X-Scribe-Applied'}
        X-Scribe-Staleness: {$ref: '#/components/headers/X-Scribe-Staleness'}
        X-Scribe-Subject-Id: {$ref: '#/components/headers/X-Scribe-Subject-Id'}
        Retry-After: {description: The number of seconds to wait before retrying., schema: {type: integer}}
      content:
        application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
  headers:
    ETag: {required: true, schema: {type: string}, description: The seq in quotes.}
    Location: {required: true, schema: {type: string}, description: The URL of this version.}
    Last-Modified: {required: true, schema: {type: string}, description: The time of the version in whole seconds.}
    Repr-Digest: {required: true, schema: {type: string}, description: SHA-256 of the whole value (RFC 9530).}
    Content-Range: {required: true, schema: {type: string}, description: The range of bytes in the response.}
    X-Scribe-Seq: {required: true, schema: {type: integer, format: int64, minimum: 0}, description: The seq of the version.}
    X-Scribe-Replayed: {schema: {type: string, enum: ['1']}, description: An earlier request with the idempotency key has applied the write.}
    X-Scribe-Time: {required: true, schema: {type: string, format: date-time}, description: The time of the version.}
    X-Scribe-From: {schema: {type: integer, format: int64, minimum: 0}, description: The seq at which the watch begins. Absent if the only event is `end`.}
    X-Scribe-Position: {schema: {$ref: '#/components/schemas/Position'}, description: The position at which a watch begins or a page ends.}
    X-Scribe-Beyond-End: {schema: {type: integer, format: int64, minimum: 0}, description: The size of the ledger. Sent only if `from` is greater.}
    X-Scribe-Cluster: {schema: {type: string}, description: The cluster ID. A different cluster may have different entries at the same seqs.}
    X-Scribe-Staleness: {schema: {type: number, minimum: 0}, description: The maximum age in seconds of a stale read. Sent only by a ledger with regions.}
    X-Scribe-Signed-Time: {schema: {type: string}, description: A base64-encoded signed time that the checkpoint covers. Sent only by a ledger with regions.}
    X-Scribe-Proof: {schema: {type: string}, description: The version's base64-encoded C2SP tlog-proof. Sent only with proof=1.}
    X-Scribe-Applied: {schema: {type: integer, format: int64, minimum: 0}, description: The last seq that this node has applied. Sent only for a stale read.}
    X-Scribe-Filtered: {schema: {type: string, enum: ['1']}, description: Present if entries may have been filtered out.}
    X-Scribe-Hint: {schema: {type: string}, description: "Advice for a person if the text of the query suggests a mistake, or if a filter could not read some times. The query is answered as written."}
    X-Scribe-Unreadable-Paths: {schema: {type: integer}, description: "With `unreadable_paths`, the number of such values on this page. It is omitted if there are none."}
    X-Scribe-Unreadable-Times: {schema: {type: integer}, description: The number of values on this page whose time a date comparison could not read. It is omitted if there are none.}
    X-Scribe-List: {schema: {type: string}, description: "The state of a range or a query, and its erased uncovered documents; see docs/reference/format/cursor.md."}
    X-Scribe-Uncovered: {schema: {type: string}, description: "The count of `uncovered`, with a + if it is not exact."}
    X-Scribe-Index: {schema: {type: string}, description: The index that found the entries for a filter.}
    X-Scribe-Subject: {schema: {type: string}, description: The subject of a value that has one.}
    X-Scribe-Subject-Id: {schema: {$ref: '#/components/schemas/SubjectID'}, description: The id of the value's subject. Also sent with status 410.}
    X-Scribe-Salt: {schema: {type: string}, description: The base64-encoded salt that opens the commitment to a value with a subject.}
  parameters:
    key:
      {name: key, in: path, required: true, schema: {type: string},
       description: The percent-encoded key.}
    name:
      {name: name, in: path, required: true, schema: {type: string},
       description: The name of an access key.}
    tile:
      {name: tile, in: path, required: true, schema: {type: string},
       description: "`<level>/<index>[.p/<width>]` or `entries/<index>[.p/<width>]`, with raw slashes."}
    seq:
      {name: seq, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: The version with exactly this seq.}
    as_of_seq:
      {name: as_of_seq, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: The newest version at or before this seq.}
    as_of_time:
      {name: as_of_time, in: query, schema: {type: string, format: date-time},
       description: The newest version at or before this time.}
    as_of:
      {name: as_of, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: The minimum number of entries that the proof must cover.}
    consistency:
      {name: consistency, in: query, schema: {type: string, enum: [linearizable, stale]},
       description: A stale read is served without contacting other members. The default is linearizable.}
    proof:
      {name: proof, in: query, schema: {type: boolean}, description: Adds X-Scribe-Proof and X-Scribe-Signed-Time.}
    max_staleness:
      {name: max_staleness, in: query, schema: {type: string},
       description: The maximum age of a stale read as a duration such as 5s.}
    wait:
      {name: wait, in: query, schema: {type: string, enum: [checkpoint]},
       description: Respond only once a signed checkpoint covers the write.}
    prove:
      {name: prove, in: query, schema: {type: string, enum: [encrypted, entries, signed, state]},
       description: 'Add proofs to the receipt; see docs/reference/format/answer.md. Among streams, only a list of writes has proofs.'}
    write_view:
      {name: view, in: query, schema: {type: string}, description: "With prove=state, the client's view in unpadded base64url."}
    write_since:
      {name: since, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: "With wait or prove, add the consistency proof between this size and the receipt's checkpoint, unless this node has fewer entries."}
    limit:
      {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1},
       description: The number of entries per page. The default is 100 and the maximum 10000. NDJSON has no default.}
    cursor:
      {name: cursor, in: query, schema: {type: string},
       description: "The `next` field of the previous page. History, entries and watches also take a position."}
    before:
      {name: before, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: Return only versions with a seq below this one.}
    values:
      {name: values, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: Include the values.}
    keys_only:
      {name: keys_only, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: Omit the values.}
    extract:
      {name: extract, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: "Record the selection in the ledger, and show no other record. A page of a query then requires view."}
    total:
      {name: total, in: query, explode: true, schema: {type: array, maxItems: 16, items: {type: string}},
       description: "With extract, the paths of the JSON fields that verifiers of the file add up."}
    index_name:
      {name: name, in: path, required: true, schema: {type: string},
       description: The name of an index.}
    index_rows:
      {name: index_rows, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: Include the entries that store indexes. Requires an access key without prefixes.}
    stored:
      {name: stored, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: "Return a value that has a subject as it is stored: the ciphertext, with the envelope as its content type."}
    subject_id:
      {name: subject_id, in: query, schema: {$ref: '#/components/schemas/SubjectID'},
       description: Return only the entries of this subject.}
    whole_batches:
      {name: whole_batches, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: Send the selected entries of a batch as one event.}
    reverse:
      {name: reverse, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: List in descending key order.}
    prefix:
      {name: prefix, in: query, allowEmptyValue: true, schema: {type: string},
       description: Return only keys with this prefix.}
    start:
      {name: start, in: query, allowEmptyValue: true, schema: {type: string},
       description: Start at this key.}
    end:
      {name: end, in: query, allowEmptyValue: true, schema: {type: string},
       description: Stop before this key.}
    from:
      {name: from, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: "The first seq. The default is 0, or the next new entry for a watch."}
    from_time:
      {name: from_time, in: query, schema: {type: string, format: date-time},
       description: Return only entries written at or after this time.}
    to_time:
      {name: to_time, in: query, schema: {type: string, format: date-time},
       description: Return only entries written before this time.}
    op:
      {name: op, in: query, schema: {type: string, enum: [put, delete, segment]},
       description: Return only entries of this kind.}
    where:
      {name: where, in: query, schema: {type: array, maxItems: 32, items: {type: string}},
       description: "Return only JSON values that match all of these conditions, such as `user.id:42`."}
    filter:
      {name: filter, in: query, schema: {type: string, minLength: 1, maxLength: 4096},
       description: 'Return only JSON values for which this expression holds, such as `amount > 10 and "a" in tags`.'}
    unreadable_paths:
      {name: unreadable_paths, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: "Count the values in which a path of `filter` or `where` meets a list or a name with dots. NDJSON then has lines with `unreadable_paths`, and in a watch also their `seqs`."}
    unreadable_times:
      {name: unreadable_times, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: "Report the values whose time a date comparison could not read as counts instead of hints. NDJSON then has lines with `unreadable_times`, and in a watch also their `seqs`."}
    json:
      {name: json, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: "Return a JSON value in `json` instead of `value`, if it can be embedded byte for byte."}
    from_size:
      {name: from, in: query, required: true, schema: {type: integer, format: int64, minimum: 0},
       description: The earlier size of the ledger.}
    to:
      {name: to, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: The later size of the ledger. The default is the current size.}
    stop_on_error:
      {name: stop_on_error, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: Apply no operations after the first one that fails.}
    full:
      {name: full, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: Compact into as few segments as the limits allow.}
    evict:
      {name: evict, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: Also remove every local file that is eligible for eviction.}
    probe_keys:
      {name: probe_keys, in: query, schema: {$ref: '#/components/schemas/Flag'},
       description: 'Before /health responds, probe the key service and wait up to 2 seconds for the result, which is reused for 10 seconds. It has no effect below the role maintainer.'}
    rejected_seq:
      {name: seq, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: Not supported on this route; rejected with 400.}
    rejected_as_of_seq:
      {name: as_of_seq, in: query, schema: {type: integer, format: int64, minimum: 0},
       description: Not supported on this route; rejected with 400.}
    rejected_as_of_time:
      {name: as_of_time, in: query, schema: {type: string, format: date-time},
       description: Not supported on this route; rejected with 400.}
    rejected_to_time:
      {name: to_time, in: query, schema: {type: string, format: date-time},
       description: Not supported on this route; rejected with 400.}
    If-Match:
      {name: If-Match, in: header, schema: {type: string},
       description: Proceed only if the live version has one of these entity tags.}
    If-Position:
      {name: X-Scribe-If-Position, in: header, schema: {$ref: '#/components/schemas/Position'},
       description: Fail with 409 unless the ledger's history contains this position. Every read with a consistency parameter accepts it.}
    If-Unchanged-Since:
      {name: X-Scribe-If-Unchanged-Since, in: header, schema: {type: integer, format: int64, minimum: 0},
       description: Write only if the key has no version or tombstone at or after this seq.}
    If-None-Match:
      {name: If-None-Match, in: header, schema: {type: string},
       description: "Proceed only if the live version has none of these entity tags. `*` requires that there is no live version."}
    Idempotency-Key:
      {name: Idempotency-Key, in: header, schema: {type: string},
       description: "1 to 64 bytes. A repeated request gets the original response for `idempotency.retention`, 24 hours by default."}
    X-Scribe-Idempotency-Retention:
      {name: X-Scribe-Idempotency-Retention, in: header, schema: {type: integer, minimum: 1, maximum: 4294967295},
       description: 'Remember the request''s idempotency keys for at most this many seconds. A late resend appends `;needs-age`, or sends only that.'}
    X-Scribe-Resend-Age:
      {name: X-Scribe-Resend-Age, in: header, schema: {type: integer, format: int64, minimum: 0},
       description: 'The milliseconds since the first attempt that may have been applied. The write is not applied if its idempotency key may have been forgotten.'}
    X-Scribe-Rejections:
      {name: X-Scribe-Rejections, in: header, schema: {type: integer, format: int64, minimum: 0},
       description: 'Makes a rejection final. The number of rejections of the idempotency key that precede this attempt, usually 0. In a stream, it applies to each operation.'}
    X-Scribe-Rerun:
      {name: X-Scribe-Rerun, in: header, schema: {type: string, enum: ['1']},
       description: 'Marks the commit of a transaction, whose conflicts rejection_age_us ignores.'}
    X-Scribe-Commit:
      {name: X-Scribe-Commit, in: header, schema: {type: string, enum: ['1']},
       description: Makes the record of each add commit to its request.}
    X-Scribe-Subject:
      {name: X-Scribe-Subject, in: header, schema: {$ref: '#/components/schemas/Subject'},
       description: Encrypt the value under this subject's key. In a batch or stream it applies to each put that names no subject.}
    X-Scribe-No-Subject:
      {name: X-Scribe-No-Subject, in: header, schema: {type: string, enum: ['1']},
       description: Do not inherit the subject of the key. In a batch or stream it applies to each put that names no subject.}
    X-Scribe-Inherit-Subject:
      {name: X-Scribe-Inherit-Subject, in: header, schema: {type: string, enum: ['1']},
       description: 'Has no effect, because a put always inherits the subject of its key. A node of 0.9.0 needs it for that.'}
    X-Scribe-Unless-Erased:
      {name: X-Scribe-Unless-Erased, in: header, schema: {type: string, enum: ['1']},
       description: Rejects a put that names a subject which was ever erased.}
    Range:
      {name: Range, in: header, schema: {type: string},
       description: A single byte range.}
    Last-Event-ID:
      {name: Last-Event-ID, in: header, schema: {type: string},
       description: "Start after this seq or position. Takes precedence over `cursor` and `from`."}
  schemas:
    Flag: {type: string, enum: ['1', 'true', '0', 'false']}
    Hash: {type: string, pattern: '^[0-9a-f]{64}$'}
    Position: {type: string, pattern: '^(start|[0-9]+-[0-9a-f]{16})$'}
    Time: {type: string, format: date-time, pattern: '\.[0-9]{6}Z$'}
    SegmentID: {type: string, pattern: '^[0-9a-f]{16}-[0-9a-f]{16}$'}
    Subject: {type: string, minLength: 1, maxLength: 255}
    Tenant: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$'}
    SubjectID: {type: string, pattern: '^[0-9a-f]{32}$'}
    Role: {type: string, enum: [reader, writer, auditor, confirmer, backup, expirer, monitor, maintainer, operator, provisioner, admin]}
    Code:
      type: string
      enum: [bad_request, key_empty, key_too_long, unauthenticated, forbidden, key_not_found, version_not_found, no_route,
        member_not_found, access_key_not_found, method_not_allowed, read_only, request_timeout, no_cold_tier, membership_conflict,
        access_key_conflict, tenant_not_found, tenant_conflict, signing_key_conflict, precondition_failed, value_too_large, batch_too_large, unsupported_media_type,
        evidence_too_large, period_not_provable, proof_unavailable, cannot_sign, not_audited, index_not_found, index_building, index_conflict,
        range_not_satisfiable, idempotency_mismatch, rate_limited, corrupt, internal, cold_unavailable, overloaded, no_leader, not_ready,
        no_signer, history_changed, outcome_unknown, disk_full, idempotency_key_not_found, erased, key_store_unavailable, read_log_unavailable,
        subject_key_missing, subject_key_lost, erasure_not_configured, legal_hold, subject_not_found, subject_required, value_erased,
        bound_violated, integer_overflow, not_an_integer, add_to_subject, attempt_cancelled, rule_violated, book_not_found,
        account_frozen, account_closed, hold_not_found, hold_exceeded, hold_not_due, earlier_undecided,
        subject_ambiguous, subject_erased, tenant_exists, confirmation_required, unsafe_prefix, expiry_blocked]
    AccountRules:
      type: object
      description: The rules of a book, as specified in docs/reference/format/accounts.md.
      required: [records, accounts]
      properties:
        records: {type: string, description: The prefix of the transfers' records.}
        accounts: {type: array, minItems: 1, maxItems: 512, items: {$ref: '#/components/schemas/AccountLine'}}
        decided_by: {type: string, description: '`node` if the node applies the bounds, and accounts have terms. Only a drop undoes it.'}
        terms_by: {type: array, nullable: true, maxItems: 64, items: {type: string},
          description: 'The access keys that may change terms, besides admins. A document without the field keeps the list.'}
        force_by: {type: array, nullable: true, maxItems: 64, items: {type: string}, description: 'Likewise, those that may force a debit.'}
        version: {type: string, description: 'A request with it fails if the book has another version, unless the rules are already equal.'}
        set_by: {type: string, description: The access key that has declared this version. The node sets it.}
        partial_prefix: {type: boolean, writeOnly: true, description: 'Confirms a prefix that would get 400 `unsafe_prefix`, such as one without a final separator.'}
    AccountLine:
      type: object
      required: [prefix]
      properties:
        prefix: {type: string}
        suffix: {type: string}
        unit: {type: string}
        scale: {type: integer, minimum: 0, maximum: 38, description: 'The decimal places with which the unit is printed. It never changes.'}
        min: {type: string, description: 'A decimal integer, or `none` to lift the bound of a less specific line.'}
        max: {type: string, description: Like `min`.}
    UnitTotal:
      type: object
      required: [unit, accounts, sum, out_of_bounds]
      properties:
        unit: {type: string}
        accounts: {type: integer, format: int64, minimum: 0}
        sum: {type: string, description: 'A decimal integer, which includes the held amounts.'}
        out_of_bounds: {type: integer, format: int64, minimum: 0, description: The accounts that are below their minimum or above their maximum.}
        with_terms: {type: integer, format: int64, minimum: 0, description: The accounts that have terms of their own.}
    TransferRequest:
      type: object
      description: A transfer, a sweep or a step of a hold, which has a key. A list has only the last three fields instead.
      properties:
        key: {type: string, description: 'The key of the record, or of the reservation of a hold.'}
        key_b64: {type: string, format: byte}
        adds: {type: array, items: {$ref: '#/components/schemas/TransferAdd'},
          description: "At least two that sum to 0, a reservation's debit, or a capture's payments."}
        hold: {$ref: '#/components/schemas/HoldStep'}
        sweep: {$ref: '#/components/schemas/Sweep'}
        data: {nullable: true, description: Any JSON value. It must be the same in every delivery.}
        subject: {type: string, description: 'Encrypts the data, so that it can be erased.'}
        salt: {type: string, pattern: '^[0-9a-f]{32}$', description: 'Random, and the same in each attempt of one call.'}
        transfers: {type: array, maxItems: 256, items: {$ref: '#/components/schemas/TransferRequest'}, description: Decided in this order.}
        undecided: {type: array, items: {type: string}, description: Those of the earlier responses for the same list.}
        skip_rejected: {type: boolean, description: A rejected transfer does not keep later ones from being declined.}
    TransferAdd:
      type: object
      required: [key, amount]
      properties:
        key: {type: string}
        amount: {type: string, description: 'A decimal integer, which is negative for a debit. A JSON number works too.'}
        min: {type: string, description: Tightens the account's minimum.}
        max: {type: string, description: Tightens the account's maximum.}
        if_exists: {type: boolean, description: Declines the transfer if the account does not exist.}
        force: {type: boolean, description: Lets a debit ignore the account's minimum and a freeze.}
    HoldStep:
      type: object
      required: [action]
      properties:
        action: {type: string, enum: [reserve, increase, capture, void, expire]}
        step: {type: string, description: 'The id of an increase or a partial capture. A capture without one is the final one.'}
        amount: {type: string, description: 'For increase, a positive decimal integer.'}
        exceed: {type: boolean, description: "Lets the final capture take more than is left, within the payer's limits."}
        force: {type: boolean, description: 'Forces the debit of an increase, or of the excess of the final capture.'}
        timeout: {type: integer, format: int64, minimum: 1, description: 'For reserve, the seconds until the deadline.'}
        unix_time: {type: integer, format: int64, minimum: 1, description: "For expire, the caller's clock, which must have reached the deadline too."}
    Sweep:
      type: object
      required: [from, to]
      properties:
        from: {type: string}
        to: {type: string}
        up_to: {type: string, description: 'A positive decimal integer, which caps the amount.'}
    TransferResult:
      type: object
      description: The outcome of a transfer, its problem in a list, or the results of a list.
      properties:
        outcome: {type: string, enum: [applied, applied_before, declined, conflict]}
        key: {type: string, description: That of the entry that gives the outcome.}
        key_b64: {type: string, format: byte}
        seq: {type: integer, format: int64, minimum: 0}
        time: {$ref: '#/components/schemas/Time'}
        principal: {type: string}
        reason: {$ref: '#/components/schemas/DeclineReason'}
        balances: {type: array, items: {type: string}, description: 'With applied, the balance after each add of the record, and then that of a tally.'}
        swept: {type: string, description: 'With applied or applied_before, the amount of a sweep.'}
        record: {type: string, description: 'With prove, the value of the record if this call has written it.'}
        problem: {$ref: '#/components/schemas/Problem'}
        results: {type: array, items: {$ref: '#/components/schemas/TransferResult'}}
        undecided: {type: array, items: {type: string}, description: The keys and accounts of the transfers without an outcome.}
        answer: {type: string, format: byte}
        state: {type: string, format: byte}
    DeclineReason:
      type: object
      required: [code]
      properties:
        code: {type: string, enum: [bound_violated, account_frozen, account_closed, key_not_found, integer_overflow, voided,
               hold_captured, hold_voided, hold_expired], description: The last three explain a conflict with a closed hold.}
        key: {type: string}
        balance: {type: string, description: The balance before the add.}
        bound: {type: string}
        source: {type: string, enum: [request, terms, rules], description: That of the bound.}
    TermsChange:
      type: object
      description: An omitted field keeps its term.
      properties:
        min: {type: string, description: "A decimal integer, `none` to lift the book's bound, or `rules` to return to it."}
        max: {type: string, description: Like `min`.}
        state: {type: string, enum: [open, frozen, closed]}
        reopen: {type: boolean, description: Lets the state of a closed account change.}
    Account:
      type: object
      required: [seq, time, balance, terms]
      properties:
        key: {type: string}
        key_b64: {type: string, format: byte}
        seq: {type: integer, format: int64, minimum: 0}
        time: {$ref: '#/components/schemas/Time'}
        principal: {type: string}
        balance: {type: string}
        terms:
          type: object
          required: [state]
          properties:
            min: {type: string, description: 'A decimal integer, or `none`.'}
            max: {type: string}
            state: {type: string, enum: [open, frozen, closed]}
        answer: {type: string, format: byte}
        state: {type: string, format: byte}
    BinaryList:
      type: string
      format: binary
      description: Entries, keys, writes or their results, as specified in docs/reference/format/lists.md.
    BinaryOperations:
      type: string
      format: binary
      description: >-
        Each operation is a type byte (1 for put, 2 for delete), a uvarint length, the key, a uvarint length and the value. Type 4 is a
        put that is followed by a length byte and its subject.
    StreamResult:
      oneOf: [{$ref: '#/components/schemas/Receipt'}, {$ref: '#/components/schemas/Failure'}]
    WatchEvent:
      oneOf: [{$ref: '#/components/schemas/Entry'}, {$ref: '#/components/schemas/Failure'}, {$ref: '#/components/schemas/Notice'},
        {$ref: '#/components/schemas/BatchEvent'}, {$ref: '#/components/schemas/ErasureEvent'}]
    ErasureEvent:
      type: object
      required: [erasure]
      properties:
        erasure:
          type: object
          required: [subject_id, erased_through, seq, time, position, status]
          properties:
            subject_id: {$ref: '#/components/schemas/SubjectID'}
            erased_through: {type: integer, minimum: 1}
            expired: {type: boolean, description: "Present for an expiry, which leaves the subject's newer values readable."}
            seq: {type: integer, format: int64, minimum: 0}
            time: {$ref: '#/components/schemas/Time'}
            position: {type: string}
            status: {type: string, description: The value of the status entry with this seq.}
    BatchEvent:
      type: object
      required: [entries, position]
      properties:
        entries: {type: array, items: {$ref: '#/components/schemas/Entry'}}
        position: {type: string}
    Notice:
      type: object
      required: [code, detail]
      properties:
        code: {type: string, enum: [beyond_end]}
        detail: {type: string}
    Problem:
      type: object
      additionalProperties: true
      required: [type, title, status, detail, code, request_id]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer, format: int64, minimum: 0}
        detail: {type: string}
        code: {$ref: '#/components/schemas/Code'}
        request_id: {type: string}
        op_index: {type: integer, format: int64, minimum: 0}
        rule: {type: string, description: 'With rule_violated, the name of the account rule.'}
        key: {type: string, description: 'The key of a rejected add, or the one that breaks the rule.'}
        key_b64: {type: string, format: byte}
        balance: {type: string, description: The value before a rejected add.}
        rejections: {type: integer, format: int64, minimum: 0, description: 'Marks a final rejection, and counts those of the idempotency key.'}
        rejection_age_us: {type: integer, format: int64, minimum: 0, description: 'With attempt_cancelled, the microseconds since the last rejection.'}
        forgotten: {type: boolean, description: 'Present with the code `outcome_unknown` if the ledger may have forgotten the idempotency key of a resend. Do not repeat the write.'}
        expired: {type: boolean, description: Present with the code `erased` if the value has expired.}
    TenantRecord:
      type: object
      required: [name, prefixes, closed, keys]
      properties:
        name: {type: string}
        prefixes: {type: array, items: {type: string}}
        closed: {type: boolean}
        created_by: {type: string}
        keys: {type: array, items: {type: string}, description: The names of its access keys.}
        existed: {type: boolean, description: Present if a creation has found the tenant already there.}
        hold: {type: boolean, description: Present if the whole tenant is under a legal hold.}
        retention: {$ref: '#/components/schemas/Retention'}
    Retention:
      type: object
      required: [months, since]
      properties:
        months: {type: integer, minimum: 1}
        since: {type: string, format: date-time, description: Earlier values age from this time.}
        next_months: {type: integer, minimum: 1, description: A shorter retention that takes effect at next_at.}
        next_at: {type: string, format: date-time}
        expired_before: {type: string, format: date-time, description: "All earlier values of the tenant's subjects have expired."}
        paused: {type: boolean}
        overdue: {type: boolean, description: 'Present if expiry is over three days late, or stalled.'}
        late: {type: boolean, description: Present if values without a legal hold are readable past their date.}
    Expiry:
      type: object
      required: [tenants]
      properties:
        tenants: {type: array, items: {$ref: '#/components/schemas/TenantExpiry'}}
        blocked: {type: string, description: 'In a dry run, why a real run would be rejected.'}
        delay_days: {type: integer, minimum: 0, description: How far expiry lags after a jump of the clock or missed runs.}
        next: {type: string, description: Repeat the request with this cursor.}
    TenantExpiry:
      type: object
      description: A tenant can span several responses. Add their counts, and unite their ids.
      required: [tenant, months, expired, held, other_subjects, unencrypted]
      properties:
        tenant: {$ref: '#/components/schemas/Tenant'}
        months: {type: integer, minimum: 1}
        expired: {type: integer, minimum: 0, description: The subjects whose older values this request has made unreadable.}
        late_days: {type: integer, minimum: 1, description: How far the oldest value that is neither held nor due is past its date.}
        tenant_hold: {type: boolean, description: 'Present if the whole tenant is held, so that nothing expires.'}
        held: {type: array, items: {type: string}, description: The ids of the subjects whose legal holds keep due values readable.}
        other_subjects: {type: array, items: {type: string}, description: "The ids of the subjects that are not known to be the tenant's."}
        unencrypted: {type: integer, format: int64, minimum: 0, description: 'The examined puts without a subject, which never expire.'}
        preview: {$ref: '#/components/schemas/ExpiryPreview'}
        remains: {$ref: '#/components/schemas/Remains'}
    ExpiryPreview:
      type: object
      description: The readable values that would expire now and later, and how many of each are the current version of their key.
      required: [due_values, due_current, later_values, later_current]
      properties:
        due_values: {type: integer, format: int64, minimum: 0}
        due_current: {type: integer, format: int64, minimum: 0}
        later_values: {type: integer, format: int64, minimum: 0}
        later_current: {type: integer, format: int64, minimum: 0}
    ExpiryStatus:
      type: object
      description: Present if a tenant has a retention.
      required: [tenants, overdue, paused]
      properties:
        tenants: {type: integer, minimum: 0, description: The tenants that have a retention.}
        overdue: {type: integer, minimum: 0, description: 'Those of them whose expiry is over three days late, or stalled.'}
        late: {type: integer, minimum: 0, description: Those of them with values that are readable past their date.}
        paused: {type: boolean}
        stalled_until: {type: string, format: date-time, description: "Present while a wrong clock has left the ledger's time ahead."}
    Plaintext:
      type: object
      description: >-
        The puts without a subject under the keys that have had an erased subject. They stay readable. Add up the parts. The
        clients fail if any part has a `count` or is `incomplete`, and so should other callers. Replays and expiry have none.
      required: [count, examples]
      properties:
        count: {type: integer, format: int64, minimum: 0}
        examples:
          type: array
          description: Up to 10 of the versions, under keys that the caller may list.
          items:
            type: object
            required: [seq, key, subject_id]
            properties:
              seq: {type: integer, format: int64, minimum: 0}
              key: {type: string, description: For display. Invalid UTF-8 is replaced.}
              subject_id: {$ref: '#/components/schemas/SubjectID'}
        searched_from: {type: integer, format: int64, minimum: 0, description: The subject's values before this seq were skipped. See `scan_older`.}
        incomplete: {type: string, description: "Why the search has failed, so that there may be more."}
        next: {type: string, description: Only after an erasure. Send this cursor to /v1/admin/subjects/plaintext for the next part.}
    Remains:
      type: object
      description: What stays readable after an erasure, a closing or an expiry.
      required: [summary]
      properties:
        summary: {type: string, description: Full sentences for people.}
        clear_fields: {type: object, additionalProperties: {type: array, items: {type: string}}, description: 'The fields in clear, by the name of their index.'}
        dropped_indexes: {type: array, items: {type: integer}, description: The ids of dropped indexes whose rows remain.}
        incomplete: {type: string, description: Why these lists may be incomplete.}
    Failure:
      type: object
      required: [status, code, detail]
      properties:
        status: {type: integer, format: int64, minimum: 0}
        code: {$ref: '#/components/schemas/Code'}
        detail: {type: string}
        rule: {type: string, description: As in a problem.}
        key: {type: string}
        key_b64: {type: string, format: byte}
        rejections: {type: integer, format: int64, minimum: 0, description: As in a problem.}
        rejection_age_us: {type: integer, format: int64, minimum: 0}
        forgotten: {type: boolean, description: As in a problem. The stream continues.}
        resume: {type: integer, format: int64, minimum: 0}
        position: {$ref: '#/components/schemas/Position'}
    Receipt:
      type: object
      additionalProperties: true
      required: [seq, time, leaf_hash, size]
      properties:
        seq: {type: integer, format: int64, minimum: 0}
        time: {$ref: '#/components/schemas/Time'}
        leaf_hash: {$ref: '#/components/schemas/Hash'}
        key: {type: string}
        key_b64: {type: string, format: byte}
        size: {type: integer, format: int64, minimum: 0}
        encrypted: {type: boolean, description: 'The value has a subject, which it may have inherited.'}
        replayed: {type: boolean, description: 'Only in a stream with X-Scribe-Replayed. An earlier request has applied the operation.'}
        principal: {type: string}
        proof: {type: string, nullable: true}
        proof_missing: {type: string}
        proof_missing_code: {type: string}
        answer: {type: string, format: byte}
        state: {type: string, format: byte}
        consistency: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    Operation:
      type: object
      description: A null in a field of another kind of operation, such as prefix on a put, counts as omitted.
      required: [op]
      properties:
        op: {type: string, enum: [put, delete, check, add]}
        amount: {$ref: '#/components/schemas/Amount'}
        min: {$ref: '#/components/schemas/Amount'}
        max: {$ref: '#/components/schemas/Amount'}
        key: {type: string}
        key_b64: {type: string, format: byte}
        value: {type: string}
        value_b64: {type: string, format: byte}
        json: {nullable: true, description: "Any JSON value, stored byte for byte. The default content type is then application/json."}
        content_type: {type: string}
        subject: {$ref: '#/components/schemas/Subject'}
        no_subject: {type: boolean, description: Do not inherit the subject of the key.}
        if_match: {type: integer, format: int64, minimum: 0, nullable: true, description: 'The server also accepts "*" for any live version, and the ETag of an erased value, such as "12-erased".'}
        if_none_match: {type: string, enum: ['*', null], nullable: true}
        if_unchanged_since: {type: integer, format: int64, minimum: 0}
        unchanged_since: {type: integer, format: int64, minimum: 0, description: 'Checks only: no later entry may touch the key, prefix or range.'}
        start: {type: string}
        start_b64: {type: string, format: byte}
        end: {type: string}
        end_b64: {type: string, format: byte}
        prefix: {type: string}
        prefix_b64: {type: string, format: byte}
    Amount:
      description: A signed 128-bit integer of an add. The server also accepts a JSON integer.
      type: string
      pattern: '^[+-]?[0-9]+$'
    StreamOperation:
      type: object
      required: [op]
      properties:
        op: {type: string, enum: [put, delete]}
        key: {type: string}
        key_b64: {type: string, format: byte}
        value: {type: string}
        value_b64: {type: string, format: byte}
        json: {nullable: true, description: "As in a batch."}
        content_type: {type: string}
        subject: {$ref: '#/components/schemas/Subject'}
        no_subject: {type: boolean, description: Do not inherit the subject of the key.}
        if_match: {type: integer, format: int64, minimum: 0, nullable: true, description: 'The server also accepts "*" for any live version, and the ETag of an erased value, such as "12-erased".'}
        if_none_match: {type: string, enum: ['*', null], nullable: true}
        idempotency_key: {type: string}
    Batch:
      type: object
      required: [ops]
      properties:
        ops: {type: array, items: {$ref: '#/components/schemas/Operation'}}
    BatchResult:
      type: object
      additionalProperties: true
      description: >-
        Status 200 has only a count of 0 and tree_size. The other fields are those of BatchReceipt, because generated clients decode
        status 201 with this schema too.
      required: [count]
      properties:
        count: {type: integer, format: int64, minimum: 0}
        tree_size: {type: integer, format: int64, minimum: 0}
        first_seq: {type: integer, format: int64, minimum: 0}
        last_seq: {type: integer, format: int64, minimum: 0}
        time: {$ref: '#/components/schemas/Time'}
        principal: {type: string}
        balances: {type: array, items: {type: string}, description: The result of each add.}
        cannot_commit: {type: boolean, deprecated: true, description: Never sent.}
        checkpoint: {type: string, nullable: true}
        checkpoint_missing: {type: string}
        checkpoint_missing_code: {type: string}
        answer: {type: string, format: byte}
        state: {type: string, format: byte}
        consistency: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    Outcome:
      type: object
      required: [first_seq, last_seq, count, time, leaf_hash]
      properties:
        first_seq: {type: integer, format: int64, minimum: 0}
        last_seq: {type: integer, format: int64, minimum: 0}
        count: {type: integer, format: int64, minimum: 1}
        time: {$ref: '#/components/schemas/Time'}
        leaf_hash: {$ref: '#/components/schemas/Hash'}
        balances: {type: array, items: {type: string}, description: "The result of each add, and any other integer with the content type of a balance."}
    BatchReceipt:
      type: object
      additionalProperties: true
      required: [first_seq, count, time]
      properties:
        first_seq: {type: integer, format: int64, minimum: 0}
        last_seq: {type: integer, format: int64, minimum: 0}
        count: {type: integer, format: int64, minimum: 0}
        time: {$ref: '#/components/schemas/Time'}
        principal: {type: string}
        balances: {type: array, items: {type: string}, description: The result of each add.}
        cannot_commit: {type: boolean, deprecated: true, description: Never sent.}
        checkpoint: {type: string, nullable: true}
        checkpoint_missing: {type: string}
        checkpoint_missing_code: {type: string}
        answer: {type: string, format: byte}
        state: {type: string, format: byte}
        consistency: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    Entry:
      type: object
      # Without this, the generated Java client rejects the null entries of Versions.
      additionalProperties: true
      required: [seq, time, op, size, leaf_hash]
      properties:
        seq: {type: integer, format: int64, minimum: 0}
        time: {$ref: '#/components/schemas/Time'}
        op: {type: string, enum: [put, delete, segment]}
        key: {type: string}
        key_b64: {type: string, format: byte}
        value: {type: string}
        value_b64: {type: string, format: byte}
        json: {nullable: true, description: "Replaces value if the json parameter is set."}
        size: {type: integer, format: int64, minimum: 0}
        content_type: {type: string}
        subject_id: {$ref: '#/components/schemas/SubjectID'}
        subject:
          description: A string with the name that accompanies the value, or false with key_missing.
          minLength: 1
          maxLength: 255
        salt: {type: string, format: byte, description: Opens the commitment to the value. Sent with the subject and the value.}
        erased: {type: boolean, description: Present if the value was erased.}
        expired: {type: boolean, description: "Present with erased if the value has outlived its tenant's retention."}
        key_missing: {type: boolean, description: Present if the value is omitted because the key store lacks its key.}
        lost: {type: boolean, description: Present with key_missing if the loss of the key is recorded.}
        principal: {type: string}
        batch:
          type: object
          description: The batch that appended the entry, if the ledger has recorded it. No hash covers it.
          required: [first_seq, count]
          properties:
            first_seq: {type: integer, format: int64, minimum: 0}
            count: {type: integer, format: int64, minimum: 1}
        leaf_hash: {$ref: '#/components/schemas/Hash'}
    KeyList:
      type: object
      description: Has either keys or keys_b64.
      # Generated clients send an unset array as [] unless it is nullable.
      properties:
        keys: {type: array, nullable: true, maxItems: 1000, items: {type: string}}
        keys_b64: {type: array, nullable: true, maxItems: 1000, items: {type: string, format: byte}}
    Versions:
      type: object
      additionalProperties: true
      required: [as_of_seq, entries]
      properties:
        as_of_seq: {type: integer, format: int64, minimum: 0, nullable: true, description: The last seq of the state that was read. Null if that state has no entries.}
        position: {$ref: '#/components/schemas/Position'}
        entries:
          type: array
          description: One element per key. Null stands for a key without a live version.
          items: {nullable: true, allOf: [{$ref: '#/components/schemas/Entry'}]}
        remaining: {type: integer, minimum: 1, description: The number of keys at the end of the request that were not read.}
    List:
      type: object
      additionalProperties: true
      required: [entries]
      properties:
        entries: {type: array, items: {$ref: '#/components/schemas/Entry'}}
        next: {type: string}
        index: {type: string, description: The index that found the entries for a filter.}
        complete: {type: boolean, description: "On the first page of an index query, whether the answer has every matching document."}
        uncovered: {type: integer, minimum: 0, description: The documents that may match but that the index cannot evaluate.}
        uncovered_exact: {type: boolean, description: False if there may be more uncovered documents.}
    IndexField:
      type: object
      required: [path]
      properties:
        path: {type: string, description: Member names or array indexes separated by dots.}
        type: {type: string, enum: [text, number, time], default: text}
    NewFieldIndex:
      type: object
      required: [name]
      properties:
        name: {type: string}
        rebuild: {type: boolean, description: Rebuild the index with this name. Excludes the prefix and the otherwise required fields.}
        clear: {type: array, items: {type: string}, description: The leading fields to index for encrypted values. They outlive an erasure.}
        prefix: {type: string}
        prefix_b64: {type: string, format: byte}
        fields: {type: array, minItems: 1, maxItems: 8, items: {$ref: '#/components/schemas/IndexField'}}
    FieldIndex:
      type: object
      required: [name, id, fields, state, progress]
      properties:
        name: {type: string}
        id: {type: integer, format: int64, minimum: 1}
        prefix: {type: string}
        prefix_b64: {type: string, format: byte}
        fields: {type: array, items: {$ref: '#/components/schemas/IndexField'}}
        state: {type: string, enum: [building, ready]}
        supplement: {type: string, enum: [building, ready], description: Absent if the index needs a rebuild.}
        clear: {type: array, items: {type: string}}
        progress: {type: number, minimum: 0, maximum: 1}
        documents: {type: integer, format: int64, minimum: 0, description: The versions that have rows.}
        rows: {type: integer, format: int64, minimum: 0}
        skipped: {$ref: '#/components/schemas/SkippedDocuments'}
    SkippedDocuments:
      type: object
      required: [not_json, missing_field, wrong_type, too_long]
      properties:
        not_json: {type: integer, format: int64, minimum: 0}
        missing_field: {type: integer, format: int64, minimum: 0}
        wrong_type: {type: integer, format: int64, minimum: 0}
        too_long: {type: integer, format: int64, minimum: 0}
        encrypted: {type: integer, format: int64, minimum: 1, description: Versions with a subject and no value in clear. Omitted if there are none.}
    FieldIndexes:
      type: object
      required: [indexes]
      properties:
        indexes: {type: array, items: {$ref: '#/components/schemas/FieldIndex'}}
    SubjectRequest:
      type: object
      description: Has either subject or subject_id. The default tenant is that of the access key.
      properties:
        tenant: {$ref: '#/components/schemas/Tenant'}
        subject: {$ref: '#/components/schemas/Subject'}
        subject_id: {$ref: '#/components/schemas/SubjectID'}
        namesakes: {type: boolean, description: Only for describe. Also find the other subjects of this name even if this one is unknown.}
        writer_prefixes: {type: boolean, description: Only for describe. Also find the writers whose values an erasure would reach.}
        scan_older: {type: boolean, description: Only for erase. Also search the segments from before feature level 7 for plaintext.}
        all_prefixes:
          type: boolean
          description: >-
            Only for erase. States that the subject is one person, although its values are under the prefixes of several writers.
            A name without a tenant then also reaches every tenant's subject that access keys without a tenant wrote to. Without
            it, such an erasure fails with subject_ambiguous.
    SubjectReplay:
      type: object
      required: [subject_id, erased_through]
      properties:
        subject_id: {$ref: '#/components/schemas/SubjectID'}
        erased_through: {type: integer, format: int64, minimum: 0}
        hold: {type: boolean}
        ledger_id: {type: string, description: That of the list. The request fails with 400 if it is another ledger's.}
    SubjectStatus:
      type: object
      required: [subject_id, erased_through, destroyed_through, hold]
      properties:
        subject_id: {$ref: '#/components/schemas/SubjectID'}
        erased_through: {type: integer, format: int64, minimum: 0, description: The last generation of keys whose erasure was ordered.}
        destroyed_through: {type: integer, format: int64, minimum: 0, description: The last generation whose keys were destroyed.}
        hold: {type: boolean}
        own_hold: {type: boolean, description: Present in a description if the subject itself is held.}
        name_hold: {type: boolean, description: 'Present in a description if its name is held without a tenant, unless tenant_hold is.'}
        tenant_hold: {type: boolean, description: "Present with hold if the subject's whole tenant is held."}
        expired: {type: boolean, description: 'Present if the latest erasure was an expiry, which leaves newer values readable.'}
        was_erased: {type: boolean, description: Present with expired if the person was also erased at an earlier time.}
        marker: {type: string, enum: [tenant, periods], description: "Marks a status that a replay needs, but that is no person's: a tenant's hold, or the count of expiry periods."}
        remains: {$ref: '#/components/schemas/Remains'}
        plaintext: {$ref: '#/components/schemas/Plaintext'}
        pending_reason: {type: string, description: Why the keys are not destroyed yet.}
        destroy_at: {type: string, format: date-time, description: 'When they will be destroyed, if that is known.'}
        live_keys: {type: integer, format: int64, minimum: 0}
        tenant: {$ref: '#/components/schemas/Tenant'}
        namesakes: {$ref: '#/components/schemas/Namesakes'}
        erased_namesakes:
          type: array
          description: The other subjects of this name whose values are all erased or have expired.
          items:
            type: object
            required: [subject_id, erased_through, destroyed_through, hold]
            properties:
              subject_id: {$ref: '#/components/schemas/SubjectID'}
              tenant: {$ref: '#/components/schemas/Tenant'}
              erased_through: {type: integer, format: int64, minimum: 0}
              destroyed_through: {type: integer, format: int64, minimum: 0}
              hold: {type: boolean}
              expired: {type: boolean}
              was_erased: {type: boolean}
        writer_prefixes:
          type: object
          description: One prefix for each set of writers, up to ten. With two or more, the name may stand for different people.
          required: [prefixes]
          properties:
            prefixes:
              type: array
              items:
                type: object
                required: [prefix, writers]
                properties:
                  prefix: {type: string}
                  writers: {type: array, items: {type: string}}
            incomplete: {type: string, description: Why there may be more.}
        reached:
          type: array
          description: The tenants' subjects that an erasure with all_prefixes covers, including those that an earlier attempt has erased.
          items:
            type: object
            required: [subject_id, tenant]
            properties:
              subject_id: {$ref: '#/components/schemas/SubjectID'}
              tenant: {$ref: '#/components/schemas/Tenant'}
        left: {$ref: '#/components/schemas/Namesakes'}
        receipt: {$ref: '#/components/schemas/ErasureReceipt'}
        pending_receipt: {$ref: '#/components/schemas/ErasureReceipt'}
        seq: {type: integer, format: int64, minimum: 0}
        time: {$ref: '#/components/schemas/Time'}
    Namesakes:
      type: object
      description: The other subjects of this name with values under the prefixes of the tenant, or of all tenants.
      required: [subjects]
      properties:
        incomplete: {type: string, description: Why there may be more.}
        subjects:
          type: array
          items:
            type: object
            required: [subject_id, count, seq, key]
            properties:
              subject_id: {$ref: '#/components/schemas/SubjectID'}
              tenant: {$ref: '#/components/schemas/Tenant'}
              count: {type: integer, format: int64, minimum: 1, description: The values found that are not erased.}
              seq: {type: integer, format: int64, minimum: 0, description: The first of them.}
              key: {type: string}
              shared: {type: boolean, description: An access key without a tenant wrote one of them.}
              hold: {type: boolean, description: A legal hold covers this subject of a tenant.}
    SubjectStatuses:
      type: object
      required: [subjects]
      properties:
        ledger_id: {type: string, description: Identifies the ledger to a replay. Restores keep it.}
        subjects: {type: array, items: {$ref: '#/components/schemas/SubjectStatus'}}
        retentions:
          type: array
          description: The retentions of all tenants, for a replay. Only on the first page, and neither for a tenant nor with `held`.
          items:
            type: object
            required: [tenant, months]
            properties:
              tenant: {type: string}
              months: {type: integer, minimum: 0, description: 0 for no retention.}
              next_months: {type: integer, minimum: 1}
        revocations:
          type: array
          description: Follow the last subject of a protected ledger, but neither for a tenant nor with `held`.
          items: {$ref: '#/components/schemas/Revocation'}
        access_keys: {type: array, items: {type: string}, description: The names of the valid access keys. They come with `revocations`.}
        partial: {type: boolean, description: The list is a tenant's or has only holds.}
        awaits_replay:
          type: object
          description: On the first page, if the ledger has gone back in time, so that this list may lack decisions.
          required: [marks, size]
          properties:
            marks: {type: array, items: {type: string}, description: The marks of /v1/admin/checklist that a complete replay makes.}
            size: {type: integer, description: The number of entries from before the restore or recovery.}
        cursor: {type: string, description: That of the request unless the list is partial. A replay uses it to notice a missing page.}
        next: {type: string}
    Revocation:
      type: object
      description: A revoked or rotated secret, a revoked certificate, or a closed tenant.
      required: [seq, time]
      properties:
        access_key: {type: string}
        secret_sha256: {type: string}
        certificate: {type: boolean}
        expires: {type: string, format: date-time, description: When a rotated secret ends.}
        tenant: {type: string}
        prefixes: {type: array, items: {type: string}}
        seq: {type: integer}
        time: {type: string, format: date-time}
    ErasureReceipt:
      type: object
      required: [format, subject_id, status, proof, verifier_key]
      properties:
        format: {type: string, enum: [scribe-erasure-receipt-v1]}
        subject_id: {$ref: '#/components/schemas/SubjectID'}
        subject: {$ref: '#/components/schemas/Subject'}
        salt: {type: string, format: byte, description: Ties the subject to its id.}
        status: {type: string, description: The value of the status entry.}
        proof: {type: string, description: The C2SP tlog-proof of that entry.}
        verifier_key: {type: string}
    KeyStoreObject:
      type: object
      required: [name, content]
      properties:
        name: {type: string}
        content: {type: string, format: byte, nullable: true}
    KeyStoreObjects: {type: array, minItems: 1, maxItems: 1000, items: {$ref: '#/components/schemas/KeyStoreObject'}}
    KeyStoreEnd:
      type: object
      required: [objects]
      properties:
        objects: {type: integer, format: int64, minimum: 0}
    KeyStoreLine:
      oneOf: [{$ref: '#/components/schemas/KeyStoreObject'}, {$ref: '#/components/schemas/KeyStoreEnd'}]
    KeyStoreRestored:
      type: object
      required: [restored, skipped]
      properties:
        restored: {type: integer, format: int64, minimum: 0}
        skipped: {type: integer, format: int64, minimum: 0}
        rejected: {type: integer, format: int64, minimum: 0, description: The keys that are corrupt or belong to another key store.}
    KeyStoreSwept:
      type: object
      required: [live, destroyed, recorded, held]
      properties:
        live: {type: integer, format: int64, minimum: 0}
        destroyed: {type: integer, format: int64, minimum: 0}
        recorded: {type: integer, format: int64, minimum: 0}
        held: {type: integer, format: int64, minimum: 0}
        missing: {type: integer, format: int64, minimum: 1, description: Present if values need keys that the store lacks.}
    KeyLoss:
      type: object
      required: [keys, whole_store]
      properties:
        keys: {type: integer, format: int64, minimum: 0}
        whole_store: {type: boolean}
    KeyringVersion:
      type: object
      required: [version]
      properties:
        version: {type: integer, format: int64, minimum: 0}
    Proof:
      type: object
      required: [seq, verified, record, leaf_hash, value_sha256, ledger, segment]
      properties:
        key: {type: string}
        key_b64: {type: string, format: byte}
        seq: {type: integer, format: int64, minimum: 0}
        verified: {type: boolean}
        record: {type: string, format: byte}
        leaf_hash: {$ref: '#/components/schemas/Hash'}
        value_sha256: {$ref: '#/components/schemas/Hash'}
        ledger: {$ref: '#/components/schemas/LedgerInclusion'}
        segment: {$ref: '#/components/schemas/SegmentInclusion'}
    LedgerInclusion:
      type: object
      required: [index, tree_size, root, proof, checkpoint]
      properties:
        index: {type: integer, format: int64, minimum: 0}
        tree_size: {type: integer, format: int64, minimum: 0}
        root: {$ref: '#/components/schemas/Hash'}
        proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
        checkpoint: {type: string}
    SegmentInclusion:
      type: object
      nullable: true
      required: [id, ordinal, entries, root, proof]
      properties:
        id: {$ref: '#/components/schemas/SegmentID'}
        ordinal: {type: integer, format: int64, minimum: 0}
        entries: {type: integer, format: int64, minimum: 0}
        root: {$ref: '#/components/schemas/Hash'}
        proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    ConsistencyProof:
      type: object
      required: [from, to, from_root, to_root, proof]
      properties:
        from: {type: integer, format: int64, minimum: 0}
        to: {type: integer, format: int64, minimum: 0}
        from_root: {$ref: '#/components/schemas/Hash'}
        to_root: {$ref: '#/components/schemas/Hash'}
        proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    AccessProof:
      type: object
      required: [value_b64, proof, first_proof]
      properties:
        value_b64: {type: string, description: The base64 value of the entry that defines the access key.}
        proof: {type: string, description: The C2SP tlog-proof of that entry.}
        first_proof: {type: string, description: The C2SP tlog-proof of the entry of the ledger's first access key.}
    LatestProof:
      type: object
      required: [as_of, found, checkpoint, segments]
      properties:
        key: {type: string}
        key_b64: {type: string, format: byte}
        as_of: {type: integer, format: int64, minimum: 0}
        found: {type: boolean}
        subject_id: {$ref: '#/components/schemas/SubjectID'}
        subject: {$ref: '#/components/schemas/Subject'}
        salt: {type: string, format: byte, description: Opens the commitment to the value. Sent with the subject and the value.}
        erased: {type: boolean, description: Present if the value was erased.}
        seq: {type: integer, format: int64, minimum: 0}
        checkpoint: {type: string}
        segments: {type: array, items: {$ref: '#/components/schemas/SegmentLeaves'}}
        tail:
          type: object
          required: [records, first_proof, last_proof]
          properties:
            records: {type: array, items: {type: string, format: byte}}
            first_proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
            last_proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
        consistency: {type: array, items: {$ref: '#/components/schemas/Hash'}}
        data: {type: string, format: byte}
    SegmentEntry:
      type: object
      required: [record, index, proof]
      properties:
        record: {type: string, format: byte}
        index: {type: integer, format: int64, minimum: 0}
        proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    SegmentLeaves:
      type: object
      required: [entry, value, leaves]
      properties:
        entry: {$ref: '#/components/schemas/SegmentEntry'}
        value: {type: string, format: byte}
        leaves: {type: array, items: {$ref: '#/components/schemas/Leaf'}}
    Leaf:
      type: object
      required: [ordinal, record, proof]
      properties:
        ordinal: {type: integer, format: int64, minimum: 0}
        record: {type: string, format: byte}
        proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    RangeProof:
      type: object
      required: [as_of, checkpoint, segments]
      properties:
        start: {type: string}
        start_b64: {type: string, format: byte}
        end: {type: string}
        end_b64: {type: string, format: byte}
        as_of: {type: integer, format: int64, minimum: 0}
        checkpoint: {type: string}
        segments: {type: array, items: {$ref: '#/components/schemas/SegmentRun'}}
        next: {type: string}
    SegmentRun:
      type: object
      description: Has first, first_proof and last_proof or, in a compact proof, ordinals and hashes.
      required: [entry, value, records]
      properties:
        entry: {$ref: '#/components/schemas/SegmentEntry'}
        value: {type: string, format: byte}
        first: {type: integer, format: int64, minimum: 0}
        records: {type: array, items: {type: string, format: byte}}
        first_proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
        last_proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
        ordinals: {type: array, items: {type: integer, format: int64, minimum: 0}}
        hashes: {type: array, items: {$ref: '#/components/schemas/Hash'}}
    Evidence:
      type: object
      required: [format, id, claim, records, verifier_key, checkpoint, as_of, after, segments]
      properties:
        format: {type: string, enum: [scribe-evidence-v1]}
        id: {$ref: '#/components/schemas/Hash'}
        claim: {$ref: '#/components/schemas/EvidenceClaim'}
        records: {type: array, items: {$ref: '#/components/schemas/EvidenceRecord'}}
        verifier_key: {type: string}
        checkpoint: {type: string}
        as_of: {type: integer, format: int64, minimum: 0}
        before: {$ref: '#/components/schemas/SegmentEntry'}
        after: {$ref: '#/components/schemas/SegmentEntry'}
        erasures: {type: array, items: {$ref: '#/components/schemas/EvidenceErasure'}}
        segments: {type: array, items: {$ref: '#/components/schemas/SegmentRun'}}
    ExtractEvidence:
      type: object
      description: An evidence file of version 2, which the parameter extract selects.
      required: [format, id, claim, records, verifier_key, checkpoint, extract, leaves]
      properties:
        format: {type: string, enum: [scribe-evidence-v2, scribe-index-evidence-v2]}
        id: {$ref: '#/components/schemas/Hash'}
        claim:
          anyOf: [{$ref: '#/components/schemas/IndexClaim'}, {$ref: '#/components/schemas/EvidenceClaim'}]
        definition: {type: string, description: Present for an index query.}
        records: {type: array, items: {$ref: '#/components/schemas/EvidenceRecord'}}
        verifier_key: {type: string}
        checkpoint: {type: string}
        erasures: {type: array, items: {$ref: '#/components/schemas/EvidenceErasure'}}
        totals: {type: array, items: {type: string}}
        extract: {$ref: '#/components/schemas/SegmentEntry'}
        leaves: {type: array, items: {type: string, format: byte}}
    EvidenceErasure:
      type: object
      description: The status of a subject that has an erased record, with its inclusion proof.
      required: [record, index, proof, status]
      properties:
        record: {type: string, format: byte}
        index: {type: integer, format: int64, minimum: 0}
        proof: {type: array, items: {$ref: '#/components/schemas/Hash'}}
        status: {type: string}
    IndexProof:
      type: object
      required: [format, id, claim, definition, records, verifier_key, checkpoint, as_of, segments]
      properties:
        format: {type: string, enum: [scribe-index-evidence-v1]}
        id: {$ref: '#/components/schemas/Hash'}
        claim: {$ref: '#/components/schemas/IndexClaim'}
        page: {$ref: '#/components/schemas/IndexPage'}
        definition: {type: string}
        supplement: {type: boolean, description: Present if a row of the supplement has a result.}
        erasures: {type: array, items: {$ref: '#/components/schemas/EvidenceErasure'}}
        records: {type: array, items: {$ref: '#/components/schemas/EvidenceRecord'}}
        verifier_key: {type: string}
        checkpoint: {type: string}
        as_of: {type: integer, format: int64, minimum: 0}
        segments: {type: array, items: {$ref: '#/components/schemas/SegmentRun'}}
    IndexClaim:
      type: object
      required: [index, eq, history, values, size]
      properties:
        index: {type: string}
        eq: {type: array, items: {type: string}}
        from: {type: string}
        to: {type: string}
        history: {type: boolean}
        values: {type: boolean}
        size: {type: integer, format: int64, minimum: 1}
    IndexPage:
      type: object
      description: The keys of the rows that the proof covers. Absent if it covers the whole query.
      required: [start, end]
      properties:
        start: {type: string, format: byte}
        end: {type: string, format: byte}
    EvidenceClaim:
      type: object
      description: Has either as_of_time, or to_time and optionally from_time.
      required: [history, values]
      properties:
        prefix: {type: string}
        prefix_b64: {type: string, format: byte}
        start: {type: string}
        start_b64: {type: string, format: byte}
        end: {type: string}
        end_b64: {type: string, format: byte}
        history: {type: boolean}
        values: {type: boolean}
        from_time: {type: string, format: date-time}
        to_time: {type: string, format: date-time}
        as_of_time: {type: string, format: date-time}
    EvidenceRecord:
      type: object
      required: [seq, time, op, size, value_sha256]
      properties:
        seq: {type: integer, format: int64, minimum: 0}
        time: {type: string, format: date-time}
        op: {type: string, enum: [put, delete]}
        key: {type: string}
        key_b64: {type: string, format: byte}
        size: {type: integer, format: int64, minimum: 0}
        content_type: {type: string}
        principal: {type: string}
        value_sha256: {$ref: '#/components/schemas/Hash'}
        value: {type: string}
        value_b64: {type: string, format: byte}
        subject_id: {$ref: '#/components/schemas/SubjectID'}
        subject: {$ref: '#/components/schemas/Subject'}
        salt: {type: string, format: byte}
        erased: {type: boolean}
    KeyChanges:
      type: object
      required: [changes]
      properties:
        changes: {type: array, items: {type: string}}
        archive: {type: boolean, description: 'The server is an archive reader, so it may lack the latest changes.'}
    Segment:
      type: object
      required: [id, first_seq, last_seq, entries, bytes, merkle_root, tier, object]
      properties:
        id: {$ref: '#/components/schemas/SegmentID'}
        first_seq: {type: integer, format: int64, minimum: 0}
        last_seq: {type: integer, format: int64, minimum: 0}
        entries: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0}
        merkle_root: {$ref: '#/components/schemas/Hash'}
        min_key: {type: string}
        min_key_b64: {type: string, format: byte}
        max_key: {type: string}
        max_key_b64: {type: string, format: byte}
        tier: {type: string, enum: [local, cold, both]}
        object: {type: string}
    Segments:
      type: object
      required: [segments]
      properties:
        segments: {type: array, items: {$ref: '#/components/schemas/Segment'}}
    Manifest:
      type: object
      required: [version, applied_index, tree_size, segments, members, settings]
      properties:
        version: {type: integer, format: int64, minimum: 0}
        applied_index: {type: integer, format: int64, minimum: 0}
        tree_size: {type: integer, format: int64, minimum: 0}
        segments: {type: array, items: {$ref: '#/components/schemas/Segment'}}
        members: {type: array, items: {$ref: '#/components/schemas/Member'}}
        settings: {type: object, additionalProperties: {type: string}}
    Sealed:
      type: object
      required: [segments]
      properties:
        segments: {type: array, items: {$ref: '#/components/schemas/SegmentID'}}
        sealed_through: {type: integer, format: int64, minimum: 0}
    Compacted:
      type: object
      required: [segments, merged, left]
      properties:
        segments: {type: array, items: {$ref: '#/components/schemas/SegmentID'}}
        merged: {type: integer, format: int64, minimum: 0}
        left: {type: integer, format: int64, minimum: 0}
    StoreOwners:
      type: object
      required: [stores]
      properties:
        stores: {type: array, items: {$ref: '#/components/schemas/StoreOwner'}}
        foreign_erasures: {type: array, items: {type: string}, maxItems: 10000,
                           description: Ids of the subjects whose pending erasure by another owner this ledger lacks. Taking the key store withdraws them.}
    Checklist:
      type: object
      description: The latest restore, recovery or failover, and the steps that remain.
      required: [cause, time, original_lost, remaining]
      properties:
        cause: {type: string, enum: [restore, recovery, failover]}
        time: {type: string, format: date-time, description: 'The first start after the latest restore or recovery, or else after the first failover.'}
        backup: {type: string, description: The backup that was restored.}
        original_lost: {type: boolean, description: 'The original cluster will never run again, so this one is no rehearsal.'}
        remaining: {type: array, items: {type: string}, description: 'The steps that are not done, in order: archive, key-store, erasures, access, accounts, holds, backup, verifier-key.'}
        values_withheld: {type: boolean, description: Reads of values that have a subject fail with 503 until the mark erasures is made.}
        applications_blocked: {type: boolean, description: 'Readers, writers, provisioners and auditors with prefixes get 503 until the mark access is made.'}
    StoreOwner:
      type: object
      required: [kind, store, owned]
      properties:
        kind: {type: string, enum: [archive, keys]}
        store: {type: string}
        cluster: {type: string, description: The id of the cluster that owns the store.}
        owned: {type: boolean, description: This node may change the store.}
        problem: {type: string, description: Why it may not.}
        keeps_former: {type: boolean, description: Objects that a former owner may need are not deleted.}
        kept_until: {type: string, format: date-time, description: When that wait ends.}
        reader: {type: boolean, description: The store has another owner or history.}
        surplus_entries: {type: integer, format: int64, minimum: 0, description: How many entries the archive has that this ledger lacks.}
        surplus_from: {type: integer, format: int64, minimum: 0, description: The seq of the first of them.}
    Tiered:
      type: object
      required: [uploaded, uploaded_bytes, evicted, evicted_bytes, published, waiting]
      properties:
        uploaded: {type: array, items: {$ref: '#/components/schemas/SegmentID'}}
        uploaded_bytes: {type: integer, format: int64, minimum: 0}
        evicted: {type: array, items: {$ref: '#/components/schemas/SegmentID'}}
        evicted_bytes: {type: integer, format: int64, minimum: 0}
        published: {type: integer, format: int64, minimum: 0}
        waiting: {type: integer, format: int64, minimum: 0}
    TierStatus:
      type: object
      required: [store, report, usable, waiting, waiting_bytes, waiting_age_seconds, local_segments, local_bytes, cold_segments, cold_bytes, published]
      properties:
        store: {type: string}
        report: {type: string}
        usable: {type: boolean}
        problem: {type: string}
        waiting: {type: integer, format: int64, minimum: 0}
        waiting_bytes: {type: integer, format: int64, minimum: 0}
        waiting_age_seconds: {type: number}
        local_segments: {type: integer, format: int64, minimum: 0}
        local_bytes: {type: integer, format: int64, minimum: 0}
        cold_segments: {type: integer, format: int64, minimum: 0}
        cold_bytes: {type: integer, format: int64, minimum: 0}
        published: {type: integer, format: int64, minimum: 0}
        published_at: {$ref: '#/components/schemas/Time'}
    Scrubbed:
      type: object
      required: [segments, objects, bytes, findings]
      properties:
        segments: {type: integer, format: int64, minimum: 0}
        objects: {type: integer, format: int64, minimum: 0}
        bytes: {type: integer, format: int64, minimum: 0}
        findings: {type: array, items: {$ref: '#/components/schemas/Finding'}}
        skipped_objects: {type: integer, format: int64, minimum: 0, description: Objects that were not checked. Only the leader reads them.}
    Finding:
      type: object
      required: [segment, file, offset, reason, repaired]
      properties:
        segment: {type: string}
        file: {type: string}
        offset: {type: integer, format: int64, minimum: 0}
        reason: {type: string}
        repaired: {type: boolean}
        from: {type: string}
    Failback:
      type: object
      required: [node_id, cluster_id, ledger_id]
      properties:
        node_id: {type: integer, format: int64}
        cluster_id: {type: string}
        ledger_id: {type: string}
        reserved_prefix: {type: string}
        failover: {type: object, additionalProperties: true, description: The failover that created this cluster.}
        fenced: {type: object, additionalProperties: true, description: The failover that fenced this node.}
        earlier_failovers: {type: array, items: {type: object, additionalProperties: true}, description: "The failovers before that one, newest first."}
        returned: {type: array, items: {type: integer}, description: "The members that have returned from every failover that lost them, even if removed since."}
        moved: {type: object, additionalProperties: true, description: "The new HTTP addresses of fenced members, by node ID."}
        raft_addr: {type: string}
        http_addr: {type: string}
        region: {type: string}
        instance: {type: string, description: The instance ID with which a fenced node would join.}
        tails: {type: array, items: {type: string}, description: The clusters for which a tail is saved.}
    FailbackOrder:
      type: object
      required: [cluster_id, members]
      properties:
        cluster_id: {type: string}
        instance: {type: string}
        members: {type: array, items: {type: object, additionalProperties: true}}
        from: {type: integer, format: int64}
        from_root: {type: string}
        via: {type: array, items: {type: string}, description: "The earlier clusters, if the ledger has failed over again since the node was fenced."}
        failover: {type: object, additionalProperties: true, description: "The last failover, in that case."}
    BackupRequest:
      type: object
      properties:
        entries: {type: integer, format: int64, minimum: 0}
        segments: {type: array, items: {type: string}}
        split_window: {type: boolean, description: Allows the idempotency window to be sent in parts}
        subject_keys: {type: boolean, description: Requests the subject keys}
        confirms: {type: boolean, description: The client will report the completion. It is required with subject_keys}
        key_digests: {type: string, format: byte, description: For each key store object that the backup has the first 8 bytes of the SHA-256 of its name}
    NewAccessKey:
      type: object
      description: The role is required unless there is a tenant.
      required: [name]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        prefixes: {type: array, items: {type: string}}
        expires: {type: string, format: date-time}
        certificate: {type: boolean}
        neighbor_proofs: {type: boolean}
        tenant: {$ref: '#/components/schemas/Tenant'}
        append_only: {type: boolean}
        allow_adds: {type: boolean}
        open_tenants: {type: boolean, description: Limits the writes of a writer without a tenant to open tenants.}
        manage_subjects: {type: boolean}
        partial_prefix: {type: boolean, description: 'Confirms a prefix that would get 400 `unsafe_prefix`, such as one without a final separator.'}
        extend_tenant: {type: boolean, description: 'If false, an access key whose tenant would permanently gain a prefix gets 409 `confirmation_required`. The default is true.'}
        reserved_prefix: {type: string}
        secret_sha256: {$ref: '#/components/schemas/Hash'}
    AccessKey:
      type: object
      required: [name, role, prefixes, certificate]
      properties:
        name: {type: string}
        role: {$ref: '#/components/schemas/Role'}
        prefixes: {type: array, items: {type: string}}
        expires: {type: string, format: date-time}
        certificate: {type: boolean}
        neighbor_proofs: {type: boolean}
        tenant: {$ref: '#/components/schemas/Tenant'}
        append_only: {type: boolean}
        allow_adds: {type: boolean}
        open_tenants: {type: boolean, description: Limits the writes of a writer without a tenant to open tenants.}
        manage_subjects: {type: boolean}
        needs_rotation: {type: boolean, description: Clients accept proofs of inclusion until the access key is rotated.}
        also_secret: {type: boolean, description: 'In a list, the access key has a secret besides its certificate.'}
        key: {type: string}
        previous_expires: {type: string, format: date-time}
    Diagnosis:
      type: object
      required: [status, members, answered, leader, findings]
      properties:
        status: {type: string, enum: [ok, notice, warning, critical]}
        members: {type: integer, minimum: 0}
        answered: {type: integer, minimum: 0}
        leader: {type: integer, format: int64, minimum: 0}
        findings: {type: array, items: {$ref: '#/components/schemas/Advice'}}
    Advice:
      type: object
      required: [urgency, heading, runbook, problem, evidence, steps]
      properties:
        urgency: {type: string, enum: [notice, warning, critical]}
        heading: {type: string}
        runbook: {type: string}
        problem: {type: string}
        evidence: {type: array, items: {type: string}}
        steps:
          type: array
          items:
            type: object
            required: [do, command]
            properties:
              do: {type: string}
              command: {type: string}
    Caller:
      type: object
      required: [protected, permissions]
      properties:
        protected: {type: boolean, description: Whether the ledger requires an access key.}
        name: {type: string, description: The name of the access key. Absent for an anonymous caller.}
        role: {type: string}
        prefixes: {type: array, items: {type: string}, description: Absent if all keys are allowed.}
        neighbor_proofs: {type: boolean}
        tenant: {$ref: '#/components/schemas/Tenant'}
        append_only: {type: boolean}
        allow_adds: {type: boolean}
        open_tenants: {type: boolean, description: Limits the writes of a writer without a tenant to open tenants.}
        manage_subjects: {type: boolean}
        expires: {type: string, format: date-time}
        permissions:
          type: array
          description: Any of inspect, inspect_neighbors, inspect_all, read_stored, read, write, observe, operate, add_members, back_up, administer, provision and expire. With read_stored but not read, the caller cannot decrypt values that have a subject.
          items: {type: string}
        reserved_prefix: {type: string, description: The prefix of the ledger's own entries. Absent for an anonymous caller.}
    AccessKeys:
      type: object
      required: [keys]
      properties:
        keys: {type: array, items: {$ref: '#/components/schemas/AccessKey'}}
    Revoked:
      type: object
      required: [name]
      properties:
        name: {type: string}
    Rotation:
      type: object
      properties:
        overlap: {type: string}
        secret_sha256: {$ref: '#/components/schemas/Hash'}
    SigningRotation:
      type: object
      properties:
        overlap: {type: string}
        lost: {type: boolean}
        key: {type: string}
        replaces: {type: string}
    SigningKey:
      type: object
      required: [key, seq, previous_expires]
      properties:
        key: {type: string}
        seq: {type: integer, format: int64, minimum: 0}
        previous_expires: {type: string, format: date-time}
    Member:
      type: object
      required: [node_id, raft_addr, http_addr, role, voter, healthy, match_index, lag]
      properties:
        node_id: {type: integer, format: int64, minimum: 0}
        raft_addr: {type: string}
        http_addr: {type: string}
        region: {type: string}
        role: {type: string}
        voter: {type: boolean}
        healthy: {type: boolean}
        match_index: {type: integer, format: int64, minimum: 0}
        lag: {type: integer, format: int64, minimum: 0}
        detail: {type: string}
        code: {$ref: '#/components/schemas/Condition'}
        level: {type: integer, format: int64, minimum: 0}
        version: {type: string}
        standby: {type: boolean}
        draining: {type: boolean, description: The member still serves but is about to stop.}
        joint: {type: string, enum: [incoming, outgoing]}
        liveness: {type: string, enum: [alive, silent, unknown]}
        last_heard: {type: string, format: date-time}
        silent_seconds: {type: number, minimum: 0}
        heard_by: {type: array, items: {type: integer, format: int64, minimum: 1}}
    Upgrade:
      type: object
      required: [state, target_level]
      properties:
        state: {type: string, enum: [done, rolling, unconfirmed]}
        target_level: {type: integer, format: int64, minimum: 0}
        waits_for: {type: array, items: {type: integer, format: int64, minimum: 1}}
        features:
          type: array
          items:
            type: object
            required: [level, name]
            properties:
              level: {type: integer, format: int64, minimum: 1}
              name: {type: string}
              waits_for: {type: array, items: {type: integer, format: int64, minimum: 1}}
    Members:
      type: object
      required: [members]
      properties:
        members: {type: array, items: {$ref: '#/components/schemas/Member'}}
    Status:
      type: object
      required: [node_id, cluster_id, status, role, leader, term, commit_index, applied_index, first_index, last_index, tree_size, root, level, members]
      properties:
        node_id: {type: integer, format: int64, minimum: 0}
        cluster_id: {type: string}
        status: {type: string}
        detail: {type: string}
        code: {$ref: '#/components/schemas/Condition'}
        role: {type: string}
        leader: {type: integer, format: int64, minimum: 0}
        term: {type: integer, format: int64, minimum: 0}
        commit_index: {type: integer, format: int64, minimum: 0}
        applied_index: {type: integer, format: int64, minimum: 0}
        first_index: {type: integer, format: int64, minimum: 0}
        last_index: {type: integer, format: int64, minimum: 0}
        tree_size: {type: integer, format: int64, minimum: 0}
        root: {type: string}
        level: {type: integer, format: int64, minimum: 0}
        members: {type: array, items: {$ref: '#/components/schemas/Member'}}
        upgrade: {$ref: '#/components/schemas/Upgrade'}
        regions: {$ref: '#/components/schemas/Regions'}
        stores: {type: array, items: {$ref: '#/components/schemas/StoreOwner'}}
        checklist: {$ref: '#/components/schemas/Checklist'}
        expiry: {$ref: '#/components/schemas/ExpiryStatus'}
        split_books:
          type: array
          description: The books of which a tenant owns only a part.
          items:
            type: object
            required: [records, tenant]
            properties:
              records: {type: string}
              tenant: {type: string}
        absent:
          type: array
          description: The members that recent failovers excluded and that have not returned.
          items:
            type: object
            required: [node_id, http_addr, voter, since]
            properties:
              node_id: {type: integer, format: int64, minimum: 0}
              http_addr: {type: string}
              voter: {type: boolean}
              since: {type: string, format: date-time}
    Regions:
      type: object
      required: [list]
      properties:
        preferred: {type: array, items: {type: string}}
        held_seconds: {type: number, format: double}
        list: {type: array, items: {$ref: '#/components/schemas/Region'}}
        notices:
          type: array
          items:
            type: object
            required: [kind, text]
            properties:
              kind: {type: string}
              text: {type: string}
    Region:
      type: object
      required: [name, members, voters, heard, silent_seconds, leads]
      properties:
        name: {type: string}
        members: {type: integer, format: int64, minimum: 0}
        voters: {type: integer, format: int64, minimum: 0}
        heard: {type: integer, format: int64, minimum: 0}
        silent_seconds: {type: number, format: double}
        leads: {type: boolean}
        lag:
          type: object
          required: [entries, bytes, seconds]
          properties:
            entries: {type: integer, format: int64, minimum: 0}
            bytes: {type: integer, format: int64, minimum: 0}
            seconds: {type: number, format: double}
            at_least: {type: boolean}
        checkpoint:
          type: object
          required: [size, age_seconds]
          properties:
            size: {type: integer, format: int64, minimum: 0}
            age_seconds: {type: number, format: double}
        link:
          type: object
          required: [connected, broken, sent_bytes, received_bytes]
          properties:
            connected: {type: integer, format: int64, minimum: 0}
            round_trip_seconds: {type: number, format: double}
            variation_seconds: {type: number, format: double}
            broken: {type: integer, format: int64, minimum: 0}
            sent_bytes: {type: integer, format: int64, minimum: 0}
            received_bytes: {type: integer, format: int64, minimum: 0}
    Leader:
      type: object
      required: [leader, term, raft_addr, http_addr]
      properties:
        leader: {type: integer, format: int64, minimum: 0}
        term: {type: integer, format: int64, minimum: 0}
        raft_addr: {type: string}
        http_addr: {type: string}
    Join:
      type: object
      required: [raft_addr]
      properties:
        node_id: {type: integer, format: int64, minimum: 1, description: 'Optional if `instance` is given, in which case the leader assigns an unused ID.'}
        raft_addr: {type: string}
        http_addr: {type: string}
        learner: {type: boolean}
        region: {type: string, maxLength: 63}
        instance: {type: string}
    Leave:
      type: object
      required: [node_id]
      properties:
        node_id: {type: integer, format: int64, minimum: 1}
        force: {type: boolean, description: Remove the member even if it may be the last holder of the signing key.}
        accept_split_brain: {type: boolean, description: "Like force, and also remove a member that may have failed over. Two clusters may then accept writes."}
    Node:
      type: object
      required: [node_id]
      properties:
        node_id: {type: integer, format: int64, minimum: 1}
    Transfer:
      type: object
      properties:
        node_id: {type: integer, format: int64, minimum: 0}
    FailoverPlan:
      type: object
      required: [state, region, cluster, tree_size, survivors, lost]
      properties:
        state: {type: string, enum: [planned, decided, done, aborted]}
        region: {type: string}
        cluster: {type: string}
        new_cluster: {type: string}
        head: {type: integer}
        tree_size: {type: integer}
        root: {type: string}
        survivors: {type: array, items: {$ref: '#/components/schemas/FailoverMember'}}
        lost: {type: array, items: {$ref: '#/components/schemas/FailoverMember'}}
        warnings: {type: array, items: {type: string}}
    FailoverMember:
      type: object
      required: [node_id, raft_addr, http_addr, voter]
      properties:
        node_id: {type: integer}
        raft_addr: {type: string}
        http_addr: {type: string}
        region: {type: string}
        voter: {type: boolean}
        tree_size: {type: integer}
        newest: {type: string, format: date-time}
        signed_size: {type: integer}
        signed_at: {type: string, format: date-time}
        heard_at: {type: string, format: date-time}
        behind: {type: integer}
    Changed:
      type: object
      required: [cluster_id, ledger_id, leader, members]
      properties:
        node_id: {type: integer, format: int64, minimum: 0}
        cluster_id: {type: string}
        ledger_id: {type: string}
        leader: {type: integer, format: int64, minimum: 0}
        members: {type: array, items: {$ref: '#/components/schemas/Member'}}
    Alive:
      type: object
      required: [status]
      properties:
        status: {type: string}
    Health:
      type: object
      required: [status, node_id, role, leader]
      properties:
        status: {type: string, enum: [ok, degraded, not_ready, failed]}
        staleness_seconds: {type: number, minimum: 0}
        raft_addr: {type: string, description: Only while the node discovers its cluster}
        node_id: {type: integer, format: int64, minimum: 0}
        region: {type: string}
        leader_region: {type: string}
        needed_for_quorum: {type: boolean, description: Another voter is down and the ledger would stop without this node}
        role: {type: string}
        leader: {type: integer, format: int64, minimum: 0}
        term: {type: integer, format: int64, minimum: 0}
        tree_size: {type: integer, format: int64, minimum: 0}
        detail: {type: string}
        code: {$ref: '#/components/schemas/Condition'}
        writes_rejected: {type: boolean}
        runbook: {type: string}
        failing_jobs:
          type: array
          description: The message of each optional background job that keeps failing. Their code is job_failing.
          items: {type: string}
        settings:
          type: object
          description: The settings that should be the same on all members, by name. A path is only set or unset. Absent for the role monitor.
          additionalProperties: {type: string}
        key_probe:
          type: string
          enum: [available, running, finished]
          description: Present if the node has a key service that the caller may probe. With probe_keys, it is running, or finished once conditions has the result.
        conditions:
          type: array
          description: One entry for each code that applies
          items:
            type: object
            required: [code, problem, runbook]
            properties:
              code: {$ref: '#/components/schemas/Condition'}
              problem: {type: string}
              runbook: {type: string}
        tier: {$ref: '#/components/schemas/TierHealth'}
        signing: {$ref: '#/components/schemas/Signing'}
        damaged: {type: array, items: {$ref: '#/components/schemas/Damage'}}
        clock: {$ref: '#/components/schemas/Clock'}
        backup:
          type: object
          description: The last completed backup, if one is known
          required: [completed_at, age_seconds]
          properties:
            completed_at: {type: string, format: date-time}
            age_seconds: {type: number, minimum: 0}
        open: {type: string}
        open_runbook: {type: string}
        certificate: {$ref: '#/components/schemas/Certificate'}
        cluster_certificate: {$ref: '#/components/schemas/Certificate'}
    Condition:
      type: string
      description: >-
        The stable code for the message beside it, such as disk_full. The runbook lists the codes.
        Later versions may add codes.
    TierHealth:
      type: object
      required: [store, usable]
      properties:
        store: {type: string}
        usable: {type: boolean}
        problem: {type: string}
        code: {$ref: '#/components/schemas/Condition'}
        runbook: {type: string}
        archive_lag_seconds: {type: number, minimum: 0, description: Age of the oldest write that the archive lacks; only on the leader}
    Signing:
      type: object
      required: [origin, has_key, signed, published]
      properties:
        origin: {type: string}
        has_key: {type: boolean}
        holders:
          type: object
          required: [voters, quorum]
          properties:
            voters: {type: integer, minimum: 0}
            quorum: {type: integer, minimum: 1}
            problem: {type: string}
        signed: {type: integer, format: int64, minimum: 0}
        published: {type: integer, format: int64, minimum: 0}
        problem: {type: string}
        runbook: {type: string}
        witnesses: {type: array, items: {$ref: '#/components/schemas/Witness'}}
    Witness:
      type: object
      required: [name, cosigned]
      properties:
        name: {type: string}
        cosigned: {type: integer, format: int64, minimum: 0}
        cosigned_at: {type: string, format: date-time}
        problem: {type: string}
        runbook: {type: string}
    Damage:
      type: object
      required: [segment, what, problem]
      properties:
        segment: {type: string}
        what: {type: string, enum: [file, object, upload]}
        remedy: {type: string, description: 'With the code segment_hidden, the shell command that removes only the delete markers'}
        problem: {type: string}
        code: {$ref: '#/components/schemas/Condition'}
        runbook: {type: string}
    Certificate:
      type: object
      required: [expires]
      properties:
        expires: {type: string, format: date-time, description: 'The earliest expiry of the certificate, its chain and the trusted CAs.'}
        problem: {type: string}
        code: {$ref: '#/components/schemas/Condition'}
        runbook: {type: string}
    Clock:
      type: object
      required: [problem, offset_seconds, ledger_ahead_seconds]
      properties:
        problem: {type: string}
        runbook: {type: string}
        offset_seconds: {type: number}
        ledger_ahead_seconds: {type: number}
    Metrics:
      type: object
      required: [node_id, role, uptime_seconds, term, commit_index, applied_index, tree_size, requests_in_flight, in_flight_bytes, routes]
      properties:
        node_id: {type: integer, format: int64, minimum: 0}
        role: {type: string}
        uptime_seconds: {type: number}
        term: {type: integer, format: int64, minimum: 0}
        commit_index: {type: integer, format: int64, minimum: 0}
        applied_index: {type: integer, format: int64, minimum: 0}
        tree_size: {type: integer, format: int64, minimum: 0}
        requests_in_flight: {type: integer, format: int64, minimum: 0}
        in_flight_bytes: {type: integer, format: int64, minimum: 0}
        routes: {type: object, additionalProperties: {$ref: '#/components/schemas/Latency'}}
        disk:
          type: object
          required: [free_bytes, reserve_bytes]
          properties:
            free_bytes: {type: integer, format: int64, minimum: 0}
            reserve_bytes: {type: integer, format: int64, minimum: 0}
        tier: {$ref: '#/components/schemas/TierStatus'}
        signing: {$ref: '#/components/schemas/Signing'}
    Latency:
      type: object
      required: [count, p50_ms, p95_ms, p99_ms]
      properties:
        count: {type: integer, format: int64, minimum: 0}
        p50_ms: {type: number}
        p95_ms: {type: number}
        p99_ms: {type: number}
        buckets:
          type: array
          description: The non-empty buckets since startup, each as its upper bound in milliseconds and its count.
          items: {type: array, items: {type: number}, minItems: 2, maxItems: 2}
    Index:
      type: object
      required: [name, node_id, cluster_id, routes]
      properties:
        name: {type: string}
        version: {type: string}
        node_id: {type: integer, format: int64, minimum: 0}
        cluster_id: {type: string}
        routes: {type: object, additionalProperties: {type: string}}
