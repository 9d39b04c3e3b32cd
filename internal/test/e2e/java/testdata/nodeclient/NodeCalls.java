import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.Batch;
import org.openapitools.client.model.BatchResult;
import org.openapitools.client.model.Entry;
import org.openapitools.client.model.KeyList;
import org.openapitools.client.model.ModelList;
import org.openapitools.client.model.Operation;
import org.openapitools.client.model.Operation.OpEnum;
import org.openapitools.client.model.Problem;
import org.openapitools.client.model.Versions;

DefaultApi api;

/** Calls the node at the given URL through the generated client, and prints the results. */
void main(String[] args) throws ApiException, IOException {
    api = new DefaultApi(new ApiClient().setBasePath(args[0]));
    BatchResult paid = pay("paid", "first");
    pay("retried", "first");
    try {
        pay("overdraft", "second");
    } catch (ApiException e) {
        IO.println("overdraft: " + e.getCode() + " " + Problem.fromJson(e.getResponseBody()).getCode());
    }
    checkAccounts(paid.getLastSeq());
    getValues();
    listPages();
    decodeMissingKey();
}

BatchResult pay(String label, String idempotencyKey) throws ApiException {
    BatchResult result = sendBatch(idempotencyKey,
            new Operation().op(OpEnum.ADD).key("accounts/ann").amount("-70").min("-100"),
            new Operation().op(OpEnum.ADD).key("accounts/shop").amount("70"),
            new Operation().op(OpEnum.PUT).key("orders/1").value("one book").subject("ann"));
    System.out.printf("%s: %s entries, balances %s%n", label, result.getCount(), result.getBalances());
    return result;
}

void checkAccounts(long seq) throws ApiException {
    BatchResult result = sendBatch(null,
            new Operation().op(OpEnum.CHECK).prefix("accounts/").unchangedSince(seq),
            new Operation().op(OpEnum.CHECK).key("accounts/ben").ifNoneMatch(Operation.IfNoneMatchEnum.STAR));
    System.out.printf("checks: %s entries, after the payment: %s%n", result.getCount(), result.getTreeSize() > seq);
}

BatchResult sendBatch(String idempotencyKey, Operation... ops) throws ApiException {
    return api.batch(new Batch().ops(List.of(ops)), null, null, null, null, null, idempotencyKey,
            null, null, null, null, null, null, null, null, null);
}

void getValues() throws ApiException, IOException {
    File value = api.getValue("accounts/ann", null, null, null, null, null, null, null, null, null, null);
    IO.println("get: " + Files.readString(value.toPath()));

    KeyList keys = new KeyList().keys(List.of("accounts/shop", "accounts/ben", "orders/1"));
    Versions versions = api.getMany(keys, null, null, null, null, null, null, null);
    IO.println("get many: " + describeAll(versions.getEntries()));
}

void listPages() throws ApiException {
    String cursor = null;
    do {
        ModelList page = api.range("a", "p", null, null, null, null, null, null, null, null, null, null, null,
                null, null, null, null, 2L, cursor, null, null);
        IO.println("range: " + describeAll(page.getEntries()));
        cursor = page.getNext();
    } while (cursor != null);
}

void decodeMissingKey() throws IOException {
    String json = """
            {"seq": 0, "time": "2026-01-01T00:00:00.000000Z", "op": "put", "size": 1, "leaf_hash": "",
             "subject": false, "key_missing": true, "field_of_a_later_version": 1}
            """;
    IO.println("subject with a missing key: " + Entry.fromJson(json).getSubject());
}

List<String> describeAll(List<Entry> entries) {
    return entries.stream().map(this::describe).toList();
}

String describe(Entry entry) {
    if (entry == null) {
        return "absent";
    }
    String owner = entry.getSubject() == null ? "" : " of " + entry.getSubject();
    return entry.getKey() + "=" + entry.getValue() + owner;
}
