import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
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

/** Calls the node at the given URL through the generated client, and prints the results. */
public final class NodeCalls {
    private final DefaultApi api;

    private NodeCalls(String url) {
        api = new DefaultApi(new ApiClient().setBasePath(url));
    }

    public static void main(String[] args) throws ApiException, IOException {
        NodeCalls calls = new NodeCalls(args[0]);
        BatchResult paid = calls.pay("paid", "first");
        calls.pay("retried", "first");
        try {
            calls.pay("overdraft", "second");
        } catch (ApiException e) {
            System.out.println("overdraft: " + e.getCode() + " " + Problem.fromJson(e.getResponseBody()).getCode());
        }
        calls.checkAccounts(paid.getLastSeq());
        calls.getValues();
        calls.listPages();
        decodeMissingKey();
    }

    private BatchResult pay(String label, String idempotencyKey) throws ApiException {
        BatchResult result = sendBatch(idempotencyKey,
                new Operation().op(OpEnum.ADD).key("accounts/ann").amount("-70").min("-100"),
                new Operation().op(OpEnum.ADD).key("accounts/shop").amount("70"),
                new Operation().op(OpEnum.PUT).key("orders/1").value("one book").subject("ann"));
        System.out.printf("%s: %s entries, balances %s%n", label, result.getCount(), result.getBalances());
        return result;
    }

    private void checkAccounts(long seq) throws ApiException {
        BatchResult result = sendBatch(null,
                new Operation().op(OpEnum.CHECK).prefix("accounts/").unchangedSince(seq),
                new Operation().op(OpEnum.CHECK).key("accounts/ben").ifNoneMatch(Operation.IfNoneMatchEnum.STAR));
        System.out.printf("checks: %s entries, after the payment: %s%n", result.getCount(), result.getTreeSize() > seq);
    }

    private BatchResult sendBatch(String idempotencyKey, Operation... ops) throws ApiException {
        return api.batch(new Batch().ops(Arrays.asList(ops)), null, null, null, null, null, idempotencyKey,
                null, null, null, null, null, null, null, null, null);
    }

    private void getValues() throws ApiException, IOException {
        File value = api.getValue("accounts/ann", null, null, null, null, null, null, null, null, null, null);
        System.out.println("get: " + new String(Files.readAllBytes(value.toPath()), StandardCharsets.UTF_8));

        KeyList keys = new KeyList().keys(Arrays.asList("accounts/shop", "accounts/ben", "orders/1"));
        Versions versions = api.getMany(keys, null, null, null, null, null, null, null);
        System.out.println("get many: " + describeAll(versions.getEntries()));
    }

    private void listPages() throws ApiException {
        String cursor = null;
        do {
            ModelList page = api.range("a", "p", null, null, null, null, null, null, null, null, null, null, null,
                    null, null, null, null, 2L, cursor, null, null);
            System.out.println("range: " + describeAll(page.getEntries()));
            cursor = page.getNext();
        } while (cursor != null);
    }

    private static void decodeMissingKey() throws IOException {
        String json = "{'seq':0,'time':'2026-01-01T00:00:00.000000Z','op':'put','size':1,'leaf_hash':'',"
                + "'subject':false,'key_missing':true,'field_of_a_later_version':1}";
        System.out.println("subject with a missing key: " + Entry.fromJson(json.replace('\'', '"')).getSubject());
    }

    private static List<String> describeAll(List<Entry> entries) {
        return entries.stream().map(NodeCalls::describe).collect(Collectors.toList());
    }

    private static String describe(Entry entry) {
        if (entry == null) {
            return "absent";
        }
        String owner = entry.getSubject() == null ? "" : " of " + entry.getSubject();
        return entry.getKey() + "=" + entry.getValue() + owner;
    }
}
