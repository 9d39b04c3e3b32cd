openapi: 3.0.3
info:
  title: Scribe Ledger gateway
  version: '1'
  description: |
    The verified calls of `scribe gateway`. The only success is 200.

    In a request, a null field counts as omitted, and an unknown field is an error. So is a field that
    is repeated with a different value, which can be null. Responses may gain
    fields. Amounts are decimal integers in strings. A key or value that is not UTF-8 is in the field
    with the suffix `_b64`, in place of the plain field.

    `GET /healthz`, `/readyz`, `/metrics` and `/openapi.yaml` need no access key.
servers:
  - url: http://127.0.0.1:8100
security:
  - accessKey: []
tags:
  - name: Verified
paths:
  /verified/transfer:
    post:
      tags: [Verified]
      operationId: transfer
      summary: Decide transfers, once for each key
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TransferRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TransferResponse'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/reserve:
    post:
      tags: [Verified]
      operationId: reserveHold
      summary: Hold an amount of an account
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReserveRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TransferResult'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/capture:
    post:
      tags: [Verified]
      operationId: captureHold
      summary: Pay all or part of a hold
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CaptureRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TransferResult'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/void:
    post:
      tags: [Verified]
      operationId: voidHold
      summary: Return what a hold has left
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/VoidRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TransferResult'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/limit:
    post:
      tags: [Verified]
      operationId: limitAccount
      summary: Give an account its own minimum or maximum
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LimitRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/freeze:
    post:
      tags: [Verified]
      operationId: freezeAccount
      summary: Decline the debits of an account
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/unfreeze:
    post:
      tags: [Verified]
      operationId: unfreezeAccount
      summary: Accept the debits of a frozen account again
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/close:
    post:
      tags: [Verified]
      operationId: closeAccount
      summary: Decline all payments of an account without money
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/reopen:
    post:
      tags: [Verified]
      operationId: reopenAccount
      summary: Open a closed account again
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Account'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/batch:
    post:
      tags: [Verified]
      operationId: batch
      summary: Apply puts, deletes, adds and checks atomically
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BatchRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BatchResponse'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/get:
    post:
      tags: [Verified]
      operationId: get
      summary: Read keys from one state
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/GetRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GetResponse'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/range:
    post:
      tags: [Verified]
      operationId: range
      summary: Read a page of live keys
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RangeRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Page'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/history:
    post:
      tags: [Verified]
      operationId: history
      summary: Read a page of the versions of a key, newest first
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/HistoryRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Page'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/query:
    post:
      tags: [Verified]
      operationId: query
      summary: Read a page of an index query
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/QueryRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Page'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/entries:
    post:
      tags: [Verified]
      operationId: entries
      summary: Read a page of the entries after a position
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/EntriesRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Page'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/posted_statement:
    post:
      tags: [Verified]
      operationId: postedStatement
      summary: Read a page of what was posted to an account, newest first
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PostedStatementRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PostedPage'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/open_holds:
    post:
      tags: [Verified]
      operationId: openHolds
      summary: List the open holds of an account, newest first
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/OpenHoldsRequest'}
      responses:
        '200':
          description: The verified result.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OpenHoldList'}
        default: {$ref: '#/components/responses/Failure'}
  /verified/unit:
    post:
      tags: [Verified]
      operationId: unit
      summary: Read the unit and the scale with which to print the amounts of an account
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AccountRequest'}
      responses:
        '200':
          description: The node's claim, which has no proof.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/AccountUnit'}
        default: {$ref: '#/components/responses/Failure'}
components:
  securitySchemes:
    accessKey: {type: http, scheme: bearer, description: The access key that the gateway itself uses.}
  responses:
    Failure:
      description: |
        502 `verification_failed`: a response of the ledger contradicts its proof. 504 `outcome_unknown`:
        repeat the call. 503: repeat the call later. Other statuses reject the request.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Problem'}
  schemas:
    TransferRequest:
      type: object
      additionalProperties: false
      required: [transfers]
      properties:
        transfers: {type: array, items: {$ref: '#/components/schemas/Transfer'}, description: "From 1 to 1000 transfers, which are decided in their order."}
    Transfer:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {type: string, description: "The key of the record, such as transfers/ and a payment id."}
        adds: {type: array, items: {$ref: '#/components/schemas/TransferAdd'}, description: "At least two, whose amounts sum to 0. A step of a hold has the adds of its own call."}
        hold: {$ref: '#/components/schemas/HoldStep'}
        sweep: {$ref: '#/components/schemas/Sweep'}
        data: {type: string, description: "A JSON text to store with the record."}
        subject: {type: string, description: "Encrypt the data for this subject, so that it can be erased."}
    HoldStep:
      type: object
      additionalProperties: false
      required: [action]
      properties:
        action: {type: string, description: "One of reserve, increase, capture and void."}
        timeout_seconds: {type: integer, format: int64, description: "Only for reserve."}
        amount: {type: string, description: "Only for increase."}
        step: {type: string, description: "The id of an increase or a partial capture. A capture without one is the final one, and returns the rest."}
        exceed: {type: boolean, description: "Let the final capture take more than is left, within the payer's limits."}
        force: {type: boolean, description: "Force the debit of an increase, or of the excess of the final capture."}
    Sweep:
      type: object
      additionalProperties: false
      required: [from, to]
      properties:
        from: {type: string, description: "The account whose available amount is paid out."}
        to: {type: string}
        up_to: {type: string, description: "Pay at most this amount."}
    TransferAdd:
      type: object
      additionalProperties: false
      required: [key, amount]
      properties:
        key: {type: string}
        amount: {type: string, description: "Negative for a debit."}
        min: {type: string, description: "Decline if the new balance would be lower."}
        max: {type: string, description: "Decline if the new balance would be higher."}
        if_exists: {type: boolean, description: "Decline unless the key exists."}
        force: {type: boolean, description: "Debit even a frozen account, or below its minimum."}
    TransferResponse:
      type: object
      additionalProperties: true
      required: [results]
      properties:
        results: {type: array, items: {$ref: '#/components/schemas/TransferResult'}, description: "One for each transfer."}
    TransferResult:
      type: object
      additionalProperties: true
      required: [key, outcome]
      properties:
        key: {type: string}
        outcome: {type: string, description: "One of applied, applied_before, declined and conflict. In a list of several, it can be unknown, with an error."}
        seq: {type: integer, format: int64, description: "Of the record."}
        balances: {type: array, items: {type: string}, description: "With applied, the new balance of each add."}
        swept: {type: string, description: "With applied or applied_before, the amount of a sweep."}
        committed: {type: boolean, description: "The entries of the adds commit to this request."}
        amounts_unproven: {type: boolean, description: "With applied_before, the record is proven, but the changes of the balances are not."}
        reason: {$ref: '#/components/schemas/DeclineReason'}
        proven: {$ref: '#/components/schemas/Proven'}
        error: {$ref: '#/components/schemas/Problem'}
    DeclineReason:
      type: object
      additionalProperties: true
      required: [code, key]
      properties:
        code: {type: string, description: "One of bound_violated, account_frozen, account_closed, integer_overflow, key_not_found and voided. A conflict with a closed hold has hold_captured, hold_voided or hold_expired."}
        key: {type: string, description: "Of the add that failed. It is empty with voided, and for a conflict."}
        balance: {type: string, description: "Before the add."}
        bound: {type: string, description: "With bound_violated."}
        source: {type: string, description: "Of the bound: request, terms or rules."}
    ReserveRequest:
      type: object
      additionalProperties: false
      required: [key, debit, timeout_seconds]
      properties:
        key: {type: string, description: "The key of the hold, under the records prefix of a book."}
        debit: {$ref: '#/components/schemas/TransferAdd'}
        timeout_seconds: {type: integer, format: int64, description: "The time until scribe holds expire may void the hold."}
        data: {type: string, description: "A JSON text to store with the record."}
        subject: {type: string, description: "Encrypt the data for this subject, so that it can be erased."}
    CaptureRequest:
      type: object
      additionalProperties: false
      required: [key, adds]
      properties:
        key: {type: string, description: "The key of the hold."}
        adds: {type: array, items: {$ref: '#/components/schemas/TransferAdd'}, description: "The payments, which sum to a positive amount. If one fails, the call gets an error and the hold stays open."}
        step: {type: string, description: "The id of a partial capture. A capture without one is the final one, and returns the rest."}
        exceed: {type: boolean, description: "Let the final capture take more than is left, within the payer's limits."}
        force: {type: boolean, description: "Like exceed, even if the payer is frozen or falls below its minimum."}
        data: {type: string, description: "A JSON text to store with the record."}
        subject: {type: string, description: "Encrypt the data for this subject, so that it can be erased."}
    VoidRequest:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {type: string, description: "The key of the hold."}
        data: {type: string, description: "A JSON text to store with the record."}
    AccountRequest:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {type: string, description: "The key of the account."}
    LimitRequest:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {type: string, description: "The key of the account."}
        min: {type: string, description: "An integer, none to lift the book's bound, or rules to return to it. Without it, the bound stays."}
        max: {type: string, description: "Like min."}
    Account:
      type: object
      additionalProperties: true
      required: [key, balance, terms, seq, proven]
      properties:
        key: {type: string}
        balance: {type: string}
        terms: {$ref: '#/components/schemas/AccountTerms'}
        seq: {type: integer, format: int64}
        proven: {$ref: '#/components/schemas/Proven'}
    AccountTerms:
      type: object
      additionalProperties: true
      required: [state]
      properties:
        min: {type: string, description: "An integer, or none. It is absent if the book's bound applies."}
        max: {type: string, description: "Like min."}
        state: {type: string, description: "One of open, frozen and closed."}
    BatchRequest:
      type: object
      additionalProperties: false
      required: [idempotency_key, ops]
      properties:
        idempotency_key: {type: string, description: "Repeat a batch only with the same idempotency key. Spaces around it are ignored."}
        ops: {type: array, items: {$ref: '#/components/schemas/Operation'}, description: "From 1 to 1000 operations."}
        position: {type: string, description: "From the get on which the batch depends. Without it, the conditions can miss a restore."}
    Operation:
      type: object
      additionalProperties: false
      required: [op]
      properties:
        op: {type: string, description: "One of put, delete, add and check."}
        key: {type: string}
        key_b64: {type: string, format: byte}
        value: {type: string}
        value_b64: {type: string, format: byte}
        content_type: {type: string}
        subject: {type: string}
        no_subject: {type: boolean}
        amount: {type: string}
        min: {type: string}
        max: {type: string}
        if_match: {type: string, description: "A seq, a seq followed by -erased, or an asterisk for any live version."}
        if_none_match: {type: string, description: "An asterisk requires that the key is absent."}
        if_unchanged_since: {type: integer, format: int64, description: "In a check of a key, a prefix or a range, the as_of of a get."}
        prefix: {type: string}
        prefix_b64: {type: string, format: byte}
        start: {type: string}
        start_b64: {type: string, format: byte}
        end: {type: string, description: "Exclusive."}
        end_b64: {type: string, format: byte}
    BatchResponse:
      type: object
      additionalProperties: true
      required: [count, proven]
      properties:
        count: {type: integer, format: int64, description: "The number of appended entries, which is 0 if the batch has only checks."}
        first_seq: {type: integer, format: int64}
        last_seq: {type: integer, format: int64}
        time: {type: string, description: "RFC 3339."}
        balances: {type: array, items: {type: string}, description: "The new balance of each add."}
        committed: {type: boolean, description: "The entries of the adds commit to this request."}
        repeated: {type: boolean, description: "The entries are known to precede this call."}
        proven: {$ref: '#/components/schemas/Proven'}
    GetRequest:
      type: object
      description: From 1 to 1000 keys, in either keys or keys_b64.
      additionalProperties: false
      properties:
        keys: {type: array, items: {type: string}}
        keys_b64: {type: array, items: {type: string}}
        as_of: {type: integer, format: int64, description: "Read the state with this many entries, at least 1. If the server has fewer, the call is inconclusive. The default is the newest state."}
    GetResponse:
      type: object
      additionalProperties: true
      required: [values, as_of, proven]
      properties:
        values: {type: array, items: {$ref: '#/components/schemas/KeyValue'}, description: "One for each key."}
        as_of: {type: integer, format: int64, description: "The number of entries in the state that was read."}
        position: {type: string, description: "Identifies that state for a batch."}
        proven: {$ref: '#/components/schemas/Proven'}
    KeyValue:
      type: object
      additionalProperties: true
      required: [found]
      properties:
        key: {type: string}
        key_b64: {type: string, format: byte}
        found: {type: boolean, description: "Whether the key has a live version, which may be erased."}
        seq: {type: integer, format: int64}
        time: {type: string, description: "RFC 3339."}
        content_type: {type: string}
        value: {type: string}
        value_b64: {type: string, format: byte}
        subject: {type: string}
        subject_id: {type: string, description: "Set if the value is encrypted."}
        erased: {type: boolean, description: "The value is absent, because it was erased or has expired."}
        expired: {type: boolean, description: "Accompanies erased if the value has outlived its retention."}
        key_missing: {type: boolean, description: "The value is absent, and the node claims that the key store lacks its encryption key. No proof can show that."}
    RangeRequest:
      type: object
      additionalProperties: false
      properties:
        prefix: {type: string}
        prefix_b64: {type: string, format: byte}
        start: {type: string}
        start_b64: {type: string, format: byte}
        end: {type: string, description: "Exclusive."}
        end_b64: {type: string, format: byte}
        as_of: {type: integer, format: int64, description: "Read the state with this many entries, at least 1. If the server has fewer, the call is inconclusive. The default is the newest state."}
        after: {type: string, description: "The cursor of the preceding page."}
        reverse: {type: boolean}
        limit: {type: integer, format: int32, description: "At most 1000. The default is 100."}
        keys_only: {type: boolean, description: "Omit the values."}
    HistoryRequest:
      type: object
      additionalProperties: false
      properties:
        key: {type: string}
        key_b64: {type: string, format: byte}
        after: {type: string, description: "The cursor of the preceding page."}
        reverse: {type: boolean}
        limit: {type: integer, format: int32, description: "At most 1000. The default is 100."}
        keys_only: {type: boolean, description: "Omit the values."}
    QueryRequest:
      type: object
      additionalProperties: false
      required: [index]
      properties:
        index: {type: string}
        eq: {type: array, items: {type: string}, description: "The values of the leading fields."}
        from: {type: string, description: "The lower bound of the next field."}
        to: {type: string, description: "Its exclusive upper bound."}
        history: {type: boolean, description: "Include replaced and deleted versions."}
        allow_incomplete: {type: boolean, description: "Accept a result although the index could not evaluate some documents. Otherwise the call fails with 409 incomplete."}
        as_of: {type: integer, format: int64, description: "Read the state with this many entries, at least 1. If the server has fewer, the call is inconclusive. The default is the newest state."}
        after: {type: string, description: "The cursor of the preceding page."}
        reverse: {type: boolean}
        limit: {type: integer, format: int32, description: "At most 1000. The default is 100."}
        keys_only: {type: boolean, description: "Omit the values."}
    EntriesRequest:
      type: object
      additionalProperties: false
      properties:
        after: {type: string, description: "The cursor of a page, or the position of an entry. The default is the start of the ledger."}
        prefix: {type: string}
        prefix_b64: {type: string, format: byte}
        limit: {type: integer, format: int32, description: "At most 1000. The default is 100."}
        keys_only: {type: boolean, description: "Omit the values."}
        erasures: {type: boolean, description: "Report the erasures. A consumer that keeps the values of subjects needs this. The limit applies to them separately."}
        expiries: {type: boolean, description: "Report the expiries of values among the erasures."}
        whole_batches: {type: boolean, description: "Never end a page inside a batch. A page with one batch can exceed the limit."}
    Page:
      type: object
      additionalProperties: true
      required: [entries, more, proven]
      properties:
        entries: {type: array, items: {$ref: '#/components/schemas/LedgerEntry'}}
        erasures: {type: array, items: {$ref: '#/components/schemas/Erasure'}, description: "In seq order, if entries was called with erasures or expiries. Each is proven, but not that none is omitted."}
        more: {type: boolean, description: "Whether the list continues after this page."}
        cursor: {type: string, description: "The after of the next call. It is set if more is, and for entries also at the end."}
        coverage: {$ref: '#/components/schemas/Coverage'}
        proven: {$ref: '#/components/schemas/Proven'}
    LedgerEntry:
      type: object
      additionalProperties: true
      required: [seq, time, op, position, size]
      properties:
        key: {type: string}
        key_b64: {type: string, format: byte}
        seq: {type: integer, format: int64}
        time: {type: string, description: "RFC 3339."}
        op: {type: string, description: "One of put, delete and segment."}
        position: {type: string}
        size: {type: integer, format: int64}
        principal: {type: string}
        content_type: {type: string}
        value: {type: string}
        value_b64: {type: string, format: byte}
        subject: {type: string}
        subject_id: {type: string, description: "Set if the value is encrypted."}
        erased: {type: boolean, description: "The value is absent, because it was erased or has expired."}
        expired: {type: boolean, description: "Accompanies erased if the value has outlived its retention."}
        key_missing: {type: boolean, description: "The value is absent, and the node claims that the key store lacks its encryption key. No proof can show that."}
        batch: {$ref: '#/components/schemas/EntryBatch'}
    EntryBatch:
      type: object
      description: With whole_batches, the batch that has appended an entry, if any. Its extent is the node's claim.
      additionalProperties: true
      required: [first_seq, count]
      properties:
        first_seq: {type: integer, format: int64}
        count: {type: integer, format: int64, description: "Includes the entries that the prefix or the access key hides."}
    Erasure:
      type: object
      description: Drop the values that have this subject_id and a lower seq.
      additionalProperties: true
      required: [subject_id, seq, time, position]
      properties:
        subject_id: {type: string}
        seq: {type: integer, format: int64, description: "Of the entry that records the erasure. With signed completeness, the seq, time and position can be the node's claim."}
        time: {type: string, description: "RFC 3339."}
        position: {type: string}
        expired: {type: boolean, description: "Only the subject's older values have expired. Read the values that you keep again, and drop those that are erased."}
    Coverage:
      type: object
      description: States whether a query may omit documents.
      additionalProperties: true
      required: [complete, uncovered, exact, only_erased]
      properties:
        complete: {type: boolean, description: "No matching document is omitted."}
        uncovered: {type: integer, format: int64, description: "The documents that may match, but that the index cannot evaluate."}
        exact: {type: boolean, description: "If false, there may be more of those."}
        only_erased: {type: boolean, description: "A member has signed that all of those are erased or expired."}
    PostedStatementRequest:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {type: string}
        before: {type: integer, format: int64, description: "To continue, the seq of the preceding page's last line."}
        limit: {type: integer, format: int32, description: "At most 1000. The default is 100."}
        from_time: {type: string, description: "Only lines at or after this time, in RFC 3339."}
        to_time: {type: string, description: "Only lines before this time."}
    PostedPage:
      type: object
      additionalProperties: true
      required: [lines, more]
      properties:
        lines: {type: array, items: {$ref: '#/components/schemas/PostedLine'}}
        more: {type: boolean}
        proven: {$ref: '#/components/schemas/Proven'}
    PostedLine:
      type: object
      additionalProperties: true
      required: [seq, time]
      properties:
        seq: {type: integer, format: int64}
        time: {type: string}
        writer: {type: string}
        amount: {type: string, description: "Absent if a value of the account is no integer."}
        balance: {type: string, description: "The available amount plus the held one, after the line."}
        transfer: {type: string, description: "The key of the record, if the access key may read it."}
        hold: {type: string, description: "For a capture, the key of its hold."}
        accounts: {type: array, items: {type: string}, description: "The other side of the transfer."}
        data: {type: string, description: "A JSON text. A capture without data has that of its reservation."}
        data_unavailable: {type: boolean, description: "The transfer may have data that is erased, withheld, forbidden, too large or unreachable."}
    OpenHoldsRequest:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {type: string}
        before: {type: integer, format: int64, description: "List the holds that were open before this seq."}
    OpenHoldList:
      type: object
      additionalProperties: true
      required: [holds]
      properties:
        holds: {type: array, items: {$ref: '#/components/schemas/OpenHold'}}
        proven: {$ref: '#/components/schemas/Proven'}
    OpenHold:
      type: object
      additionalProperties: true
      required: [key, amount, seq, time, deadline]
      properties:
        key: {type: string}
        amount: {type: string, description: "What the hold has left."}
        seq: {type: integer, format: int64, description: "Of the reservation."}
        time: {type: string}
        deadline: {type: string}
        data: {type: string, description: "The JSON text of the reservation's data."}
        data_unavailable: {type: boolean}
    AccountUnit:
      type: object
      additionalProperties: true
      required: [key]
      properties:
        key: {type: string}
        unit: {type: string, description: "Absent if no book gives the key a unit."}
        scale: {type: integer, format: int32, description: "With 2, print the amount 1250 as 12.50. Absent if the unit has none."}
    Proven:
      type: object
      description: The guarantee of a result.
      additionalProperties: true
      required: [guarantee, origin, tree_size, root]
      properties:
        guarantee: {type: string, description: "With inclusion, the entries are in the ledger. With current, the result is also correct and complete as of as_of."}
        completeness: {type: string, description: "With current, either proven, or signed by a member."}
        as_of: {type: integer, format: int64}
        origin: {type: string}
        tree_size: {type: integer, format: int64}
        root: {type: string}
    Problem:
      type: object
      additionalProperties: true
      required: [status, code, detail]
      properties:
        status: {type: integer, format: int32}
        code: {type: string, description: "With restart_required, the gateway's access key has another name, and the call has written nothing."}
        detail: {type: string}
        outcome_unknown: {type: boolean, description: "A write may have been applied."}
        op_index: {type: integer, format: int32, description: "The operation that was rejected."}
        rule: {type: string, description: "With rule_violated, the account rule that the call breaks."}
        key: {type: string, description: "The key that breaks the rule, or that of a capture's rejected add."}
        seq: {type: integer, format: int64, description: "The version that caused a proven rejection."}
        balance: {type: string, description: "Before an add whose rejection is proven."}
        coverage: {$ref: '#/components/schemas/Coverage'}
        proven: {$ref: '#/components/schemas/Proven'}
