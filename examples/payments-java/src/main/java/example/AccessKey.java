package example;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.springframework.http.HttpStatus;
import org.springframework.web.client.HttpClientErrorException;

/** The access key in a file that an administrator may rotate at any time. Threads can share it. */
final class AccessKey {
    private final Path file;
    private volatile String secret;

    AccessKey(Path file) {
        this.file = file;
        reread();
    }

    String secret() {
        return secret;
    }

    /** Makes a request, and repeats it after a 401 if the file has another secret by then. */
    <T> T call(Supplier<T> request) {
        while (true) {
            String sent = secret;
            try {
                return request.get();
            } catch (HttpClientErrorException error) {
                if (error.getStatusCode() != HttpStatus.UNAUTHORIZED) {
                    throw error;
                }
                reread();
                if (secret.equals(sent)) {
                    throw error;
                }
            }
        }
    }

    private synchronized void reread() {
        try {
            secret = Files.readString(file).strip();
        } catch (IOException error) {
            throw new UncheckedIOException("cannot read the access key in " + file, error);
        }
    }
}
