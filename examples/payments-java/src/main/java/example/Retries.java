package example;

import java.time.Duration;
import java.util.Set;
import java.util.function.Supplier;
import org.springframework.web.client.RestClientException;
import org.springframework.web.client.RestClientResponseException;

/** Repeats a call while the gateway or the ledger is unavailable. */
final class Retries {
    private static final int MAX_ATTEMPTS = 60;
    private static final Duration PAUSE = Duration.ofSeconds(1);
    // 502 is absent: it reports a failed verification, which a successful retry would hide.
    private static final Set<Integer> TEMPORARY_STATUSES = Set.of(429, 503, 504);

    private Retries() {
    }

    /** Returns the first result, or throws the last error. A write may then have been applied. */
    static <T> T call(Supplier<T> request) throws InterruptedException {
        for (int attempt = 1; attempt < MAX_ATTEMPTS; attempt++) {
            try {
                return request.get();
            } catch (RestClientException error) {
                if (!isTemporary(error)) {
                    throw error;
                }
                System.err.println("retrying: " + error.getMessage());
                Thread.sleep(PAUSE);
            }
        }
        return request.get();
    }

    private static boolean isTemporary(RestClientException error) {
        if (error instanceof RestClientResponseException response) {
            return TEMPORARY_STATUSES.contains(response.getStatusCode().value());
        }
        return true; // No complete response has arrived.
    }
}
