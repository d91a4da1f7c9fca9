package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.model.ServerName;

/** In plain words, why a server gets no VMs or is not fenced, and what the operator can do. */
public final class ServerExplanation {
    private ServerExplanation() {}

    /** Why a server gets no new VMs; goes on from "server alpha:". */
    public static String quarantined(ServerName server) {
        return "it is quarantined after failing %d times within an hour. Until it stays up for the cool-down period or you release it (belay server release %s), it only accepts VMs that no other server can host"
                .formatted(Losses.LIMIT, server);
    }

    /** The stored reason for refusing a VM. Released nodes compare this text: do not reword it. */
    public static String maintained(ServerName server) {
        return "server %s is in maintenance".formatted(server);
    }

    /** Which part of a server is sick, and why; goes on from "server alpha:". */
    public static String sick(Component part) {
        return "%s: %s".formatted(state(part), part.why());
    }

    private static String state(Component part) {
        var state = part.health() == Health.FAILED ? " has failed" : " is degraded";
        return switch (part.kind()) {
            case DISK -> "the disk holding " + part.name() + state;
            case UPLINK -> "the uplink of " + part.name() + state;
            case MEMORY -> "the memory at " + part.name() + state;
            case TEMPERATURE -> part.name() + " is overheating";
            case DRIVE -> "drive " + part.name() + state;
            case PRESSURE -> part.name() + " pressure is too high";
        };
    }

    /** A reason that went on from something, by itself. */
    public static String asSentence(String why) {
        return Character.toUpperCase(why.charAt(0)) + why.substring(1) + ".";
    }

    /** Why a server that does not answer is not fenced, and what to do; one sentence and more. */
    public static String frozen(ServerName server) {
        return "Fencing is suspended because more than half of the servers became unreachable at the same time, which suggests a network failure. The cluster recovers automatically when they return. If you are certain that this server is powered off, run: belay server confirm-off %s --yes-i-checked"
                .formatted(server);
    }

    /** Why a server is not fenced of which nothing can start elsewhere; sentences. */
    public static String outOfReach() {
        return "The lockstep pair is unreachable but may still be running the VM, and no other server has its disks, so neither server is fenced. The VM recovers when they return. If you are certain that one is powered off, run: belay server confirm-off <server> --yes-i-checked";
    }
}
