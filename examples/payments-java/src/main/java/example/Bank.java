package example;

import gateway.ApiClient;
import gateway.api.VerifiedApi;
import gateway.model.BatchRequest;
import gateway.model.LedgerEntry;
import gateway.model.Operation;
import gateway.model.Page;
import gateway.model.RangeRequest;
import gateway.model.Transfer;
import gateway.model.TransferAdd;
import gateway.model.TransferRequest;
import gateway.model.TransferResult;
import java.math.BigInteger;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Supplier;
import org.springframework.http.HttpStatus;
import org.springframework.http.client.JdkClientHttpRequestFactory;
import org.springframework.web.client.HttpClientErrorException;

/** Accounts and payments, which scribe gateway verifies. Every call can be repeated after an error. */
final class Bank {
    private static final String BALANCES = "balances/";

    private final AccessKey accessKey;
    private final VerifiedApi gateway;

    Bank(String gatewayUrl, AccessKey accessKey) {
        this.accessKey = accessKey;
        JdkClientHttpRequestFactory requests = new JdkClientHttpRequestFactory();
        requests.setReadTimeout(Duration.ofSeconds(30)); // longer than the gateway's --call-timeout
        ApiClient client = new ApiClient(ApiClient.buildRestClientBuilder().requestFactory(requests).build());
        client.setBasePath(gatewayUrl);
        client.setBearerToken(accessKey::secret);
        gateway = new VerifiedApi(client);
    }

    /** Creates an account with the balance 0, unless it exists. */
    void openAccount(String name) throws InterruptedException {
        Operation create = new Operation().op("add").key(BALANCES + name).amount("0").ifNoneMatch("*");
        BatchRequest request = new BatchRequest().idempotencyKey(UUID.randomUUID().toString()).addOpsItem(create);
        try {
            call(() -> gateway.batch(request));
        } catch (HttpClientErrorException error) {
            boolean exists = error.getStatusCode() == HttpStatus.PRECONDITION_FAILED;
            if (!exists) {
                throw error;
            }
        }
    }

    /** Submits a payment, whose id has one outcome. Only the account "bank" may become negative. */
    TransferResult pay(String id, String payer, String payee, long cents) throws InterruptedException {
        if (cents <= 0) {
            throw new IllegalArgumentException("the amount must be positive, got " + cents);
        }
        TransferAdd debit = new TransferAdd().key(BALANCES + payer).amount(Long.toString(-cents)).ifExists(true);
        if (!payer.equals("bank")) {
            debit.setMin("0");
        }
        TransferAdd credit = new TransferAdd().key(BALANCES + payee).amount(Long.toString(cents)).ifExists(true);
        Transfer transfer = new Transfer().key("payments/" + id).adds(List.of(debit, credit));
        TransferRequest request = new TransferRequest().addTransfersItem(transfer);
        return call(() -> gateway.transfer(request)).getResults().getFirst();
    }

    /** Returns the balance of every account. */
    Map<String, BigInteger> readBalances() throws InterruptedException {
        Map<String, BigInteger> balances = new TreeMap<>();
        RangeRequest request = new RangeRequest().prefix(BALANCES);
        Page page;
        do {
            page = call(() -> gateway.range(request));
            for (LedgerEntry entry : page.getEntries()) {
                balances.put(entry.getKey().substring(BALANCES.length()), new BigInteger(entry.getValue()));
            }
            request.setAfter(page.getCursor());
        } while (page.getMore());
        return balances;
    }

    private <T> T call(Supplier<T> request) throws InterruptedException {
        return Retries.call(() -> accessKey.call(request));
    }
}
