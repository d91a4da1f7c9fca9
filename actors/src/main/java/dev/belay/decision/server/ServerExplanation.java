package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.model.ServerName;

/**
 * User-facing messages that explain why a server gets no VMs or is not fenced, and what the
 * operator can do.
 */
public final class ServerExplanation {
    private ServerExplanation() {}

    /** Returns a clause to follow a prefix such as "server alpha:". */
    public static String quarantineReason(ServerName server) {
        return "it is quarantined after failing %d times within an hour. Until it stays up for the cool-down period or you release it (belay server release %s), it only accepts VMs that no other server can host"
                .formatted(FailureHistory.QUARANTINE_THRESHOLD, server);
    }

    /**
     * Do not reword this text. It is stored in events, and earlier versions of Belay compare
     * against it. Only the text for a component on probation is unknown to them.
     */
    public static String unhealthyReason(Component component) {
        return "%s: %s".formatted(describeHealth(component), component.reason());
    }

    private static String describeHealth(Component component) {
        var suffix = component.health() == Health.FAILED ? " has failed" : " is degraded";
        if (component.isOnProbation()) {
            suffix = " was faulty";
        }
        return switch (component.kind()) {
            case DISK -> "the disk holding " + component.name() + suffix;
            case UPLINK -> "the uplink of " + component.name() + suffix;
            case MEMORY -> "the memory at " + component.name() + suffix;
            case TEMPERATURE -> component.name() + " is overheating";
            case DRIVE -> "drive " + component.name() + suffix;
            case PRESSURE -> component.name() + " pressure is too high";
            case RAID -> "RAID array " + component.name() + suffix;
            case ZFS_POOL -> "ZFS pool " + component.name() + suffix;
            case POWER_SUPPLY -> "power supply " + component.name() + suffix;
            case FAN -> "fan " + component.name() + suffix;
            case BOND -> "network bond " + component.name() + suffix;
            case DISK_SPEED -> "the disk holding " + component.name() + " is slow";
            case LINK_LOSS, LINK_DELAY -> "the link to " + component.name() + " is slow";
        };
    }

    public static String asSentence(String reason) {
        return Character.toUpperCase(reason.charAt(0)) + reason.substring(1) + ".";
    }

    public static String fencingSuspendedMessage(ServerName server) {
        return "Fencing is suspended because more than half of the servers became unreachable at the same time, which suggests a network failure. The cluster recovers automatically when they return. If you are certain that this server is powered off, run: belay server confirm-off %s --yes-i-checked --seen frozen"
                .formatted(server);
    }

    public static String unreachablePairMessage() {
        return "The lockstep pair is unreachable but may still be running the VM, and no other server has its disks, so neither server is fenced. The VM recovers when they return. If you are certain that one is powered off, run: belay server confirm-off <server> --yes-i-checked --seen out-of-reach";
    }

    public static String futileFencingMessage() {
        return "It is not fenced, because its VMs may still be running there and no responding server has their up-to-date disks";
    }
}
