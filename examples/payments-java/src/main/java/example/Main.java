package example;

import gateway.model.DeclineReason;
import gateway.model.TransferResult;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Scanner;

/** A worker that reads commands from standard input, where a real one would read a queue. */
final class Main {
    void main(String[] args) throws InterruptedException {
        if (args.length != 2) {
            System.err.println("usage: example.Main GATEWAY_URL ACCESS_KEY_FILE < COMMANDS");
            System.exit(2);
        }
        Bank bank = new Bank(args[0], new AccessKey(Path.of(args[1])));
        Scanner input = new Scanner(System.in, StandardCharsets.UTF_8);
        while (input.hasNextLine()) {
            runCommand(bank, input.nextLine().strip());
        }
    }

    private static void runCommand(Bank bank, String line) throws InterruptedException {
        String[] words = line.split("\\s+");
        if (words[0].equals("open") && words.length == 2) {
            bank.openAccount(words[1]);
        } else if (words[0].equals("pay") && words.length == 5) {
            TransferResult result = bank.pay(words[1], words[2], words[3], Long.parseLong(words[4]));
            IO.println("payment " + words[1] + ": " + describeOutcome(result));
        } else if (line.equals("balances")) {
            IO.println("balances: " + bank.readBalances());
        } else if (!line.isEmpty()) {
            throw new IllegalArgumentException("expected open NAME, pay ID PAYER PAYEE CENTS or balances: " + line);
        }
    }

    private static String describeOutcome(TransferResult result) {
        DeclineReason reason = result.getReason();
        if (reason == null) {
            return result.getOutcome();
        }
        return result.getOutcome() + " (" + reason.getCode() + " at " + reason.getKey() + ")";
    }
}
