package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.access.Secret;
import dev.belay.decision.site.Claim;
import dev.belay.decision.site.Sites;
import dev.belay.http.ApiLimits;
import dev.belay.qemu.site.TransferRequest;
import java.util.List;
import java.util.regex.Pattern;

/** The bodies of the calls between sites, and of their answers. See docs/developer/sites.md. */
final class SiteMessages {
    static final int MAX_ADDRESSES = 32;
    static final int MAX_MAPPINGS = 64;
    static final int MAX_LIMIT_MBIT = 1_000_000;

    private static final Pattern ADDRESS =
            Pattern.compile(
                    "([A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?|\\[[0-9a-fA-F:.]{2,45}]):[0-9]{1,5}");
    private static final Pattern NETWORK =
            Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,14}(:[1-9][0-9]{0,3})?");

    private SiteMessages() {}

    static boolean isAddress(String text) {
        return ADDRESS.matcher(text).matches();
    }

    static boolean isNetwork(String text) {
        return NETWORK.matcher(text).matches();
    }

    private static void require(boolean condition, String subject) {
        if (!condition) {
            throw new IllegalArgumentException(subject + " is invalid");
        }
    }

    private static void requireAddresses(List<String> addresses) {
        require(
                !addresses.isEmpty()
                        && addresses.size() <= MAX_ADDRESSES
                        && addresses.stream().allMatch(SiteMessages::isAddress),
                "an address");
    }

    /** How to reach the sender. An invitation is this, in Base64. */
    record Contact(List<String> addresses, String fingerprint, String token) {
        Contact {
            requireAddresses(addresses);
            require(
                    fingerprint.matches("[0-9a-z]{1,32}") && token.matches("[0-9a-z]{16,64}"),
                    "a key");
        }

        Sites.Peer toPeer() {
            return new Sites.Peer(addresses, fingerprint, new Secret(token));
        }
    }

    /** Accepts an invitation. The token replaces the invitation's. */
    record Pair(Contact contact, List<Sites.Mapping> networks) {
        Pair {
            require(
                    networks.size() <= MAX_MAPPINGS
                            && networks.stream()
                                    .allMatch(pair ->
                                            isNetwork(pair.here()) && isNetwork(pair.there())),
                    "a network");
        }
    }

    record Status(List<String> addresses, int limitMbit, List<Claim> claims) {
        Status {
            requireAddresses(addresses);
            require(
                    limitMbit >= 0 && claims.size() <= 2 * ApiLimits.DEFAULT.maxVms(),
                    "the status");
        }
    }

    /** Names a VM in a term. */
    record Subject(String id, long term) {
        Subject {
            // The ID becomes the name of a directory.
            require(
                    id.matches("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
                            && term >= 1
                            && term <= Claim.MAX_TERM,
                    "an ID or term");
        }

        static Subject of(Replication own) {
            return new Subject(own.id(), own.term());
        }
    }

    record Offer(Subject subject, int intervalSeconds, String spec, boolean dryRun) {
        Offer {
            require(intervalSeconds > 0 && Claim.isValidInterval(intervalSeconds), "the interval");
        }
    }

    /** The body of {@code release} and {@code concede}. */
    record Attempt(Subject subject, long attempt) {
        Attempt {
            require(attempt >= 0 && attempt < Long.MAX_VALUE / 2, "the attempt");
        }
    }

    /**
     * The answer to {@code release} and {@code concede}.
     *
     * @param done whether the VM is stopped for the caller, or unknown there
     */
    record Outcome(boolean done, boolean known) {}

    record Open(Subject subject, String session) {}

    record Opened(
            String server,
            String spec,
            long attempt,
            boolean shouldRun,
            List<TransferRequest.Disk> disks) {}

    record Read(Subject subject, String server, TransferRequest request) {}
}
