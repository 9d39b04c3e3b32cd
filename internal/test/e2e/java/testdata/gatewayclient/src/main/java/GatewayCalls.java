import org.openapitools.client.ApiClient;
import org.openapitools.client.api.VerifiedApi;
import org.openapitools.client.model.BatchRequest;
import org.openapitools.client.model.EntriesRequest;
import org.openapitools.client.model.GetRequest;
import org.openapitools.client.model.GetResponse;
import org.openapitools.client.model.HistoryRequest;
import org.openapitools.client.model.LedgerEntry;
import org.openapitools.client.model.Operation;
import org.openapitools.client.model.Page;
import org.openapitools.client.model.QueryRequest;
import org.openapitools.client.model.RangeRequest;
import org.openapitools.client.model.Transfer;
import org.openapitools.client.model.TransferAdd;
import org.openapitools.client.model.TransferRequest;

/** Calls each route of a gateway, and prints the results. The arguments are a URL and an access key file. */
void main(String[] args) throws Exception {
    ApiClient client = new ApiClient().setBasePath(args[0]).setReadTimeout(30_000);
    client.setBearerToken(Files.readString(Path.of(args[1])).strip());
    VerifiedApi gateway = new VerifiedApi(client);

    Transfer transfer = new Transfer().key("payments/1")
        .addAddsItem(new TransferAdd().key("balances/ann").amount("-70"))
        .addAddsItem(new TransferAdd().key("balances/shop").amount("70"));
    TransferRequest payment = new TransferRequest().addTransfersItem(transfer);
    for (int attempt = 0; attempt < 2; attempt++) {
        IO.println("transfer " + gateway.transfer(payment).getResults().getFirst().getOutcome());
    }

    GetResponse read = gateway.get(new GetRequest().addKeysItem("balances/shop").addKeysItem("balances/bob"));
    IO.println("get " + read.getValues().get(0).getValue() + " " + read.getValues().get(1).getFound());

    BatchRequest batch = new BatchRequest().idempotencyKey("open-bob").position(read.getPosition())
        .addOpsItem(new Operation().op("check").key("balances/bob").ifUnchangedSince(read.getAsOf()))
        .addOpsItem(new Operation().op("add").key("balances/bob").amount("0"));
    IO.println("batch " + gateway.batch(batch).getBalances());

    printKeys("range", gateway.range(new RangeRequest().prefix("balances/")));
    printKeys("history", gateway.history(new HistoryRequest().key("balances/ann")));
    printKeys("query", gateway.query(new QueryRequest().index("outcomes").addEqItem("applied")));
    printKeys("entries", gateway.entries(new EntriesRequest().prefix("payments/")));
}

void printKeys(String route, Page page) {
    IO.println(route + " " + page.getEntries().stream().map(LedgerEntry::getKey).toList());
}
