package dev.belay.decision;

import dev.belay.model.ServerName;

/**
 * Why a server does not accept a VM. Belay 0.4.0 infers the kind from the text, so the texts here
 * must stay as they are while that release can be in the cluster ({@code ReleasedTextsTest}).
 *
 * @param text for users only
 */
public record RefusalReason(String text, Kind kind) {
    public enum Kind {
        OTHER,
        /** The refusing server itself is in maintenance mode. */
        MAINTENANCE,
        MEMORY,

        /** The guest writes its memory faster than it can be sent, even when it is slowed down. */
        BUSY_GUEST
    }

    public static RefusalReason other(String text) {
        return new RefusalReason(text, Kind.OTHER);
    }

    public static RefusalReason maintenance(ServerName server) {
        return new RefusalReason("server %s is in maintenance".formatted(server), Kind.MAINTENANCE);
    }

    public static RefusalReason lackOfMemory(int freeMiB, int totalMiB, int neededMiB) {
        // Concatenation, unlike formatting, uses the same digits in every locale.
        return new RefusalReason(
                "only "
                        + freeMiB
                        + " MiB of "
                        + totalMiB
                        + " MiB free, "
                        + neededMiB
                        + " MiB needed",
                Kind.MEMORY);
    }
}
