package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;
import dev.belay.lab.LabException;
import java.util.Set;

/** Injects faults into nodes that run in containers. */
record ContainerFaults(Docker docker, RemoteShell shell) {
    static final String CONTAINER_NAME_PREFIX = "belay-";

    /** The faults that are injected through Docker. {@link MachineFaults} provides the rest. */
    static final Set<FaultKind> DOCKER_FAULTS =
            Set.of(FaultKind.POWER_LOSS, FaultKind.REBOOTED, FaultKind.SERVER_FROZEN);

    /** Runs a Docker command and returns its output. */
    interface Docker {
        String run(String... args);
    }

    /**
     * Injects a fault and returns its undo action. The undo action first checks the container's
     * state, because the fault may already be over: the cluster may have fenced (killed) the
     * container.
     */
    Action inject(FaultKind kind, String vm, String node) {
        var container = CONTAINER_NAME_PREFIX + node;
        return switch (kind) {
            case POWER_LOSS -> {
                docker.run("kill", container);
                yield () -> docker.run("start", container);
            }
            case REBOOTED -> {
                docker.run("stop", container);
                yield () -> docker.run("start", container);
            }
            case SERVER_FROZEN -> {
                docker.run("pause", container);
                yield onlyIfInState("Paused", container, () -> docker.run("unpause", container));
            }
            default -> {
                try {
                    yield onlyIfInState("Running", container, injectByScript(kind, vm, node));
                } catch (InjectionFailedException e) {
                    throw new InjectionFailedException(
                            e, onlyIfInState("Running", container, e.undoAction()));
                }
            }
        };
    }

    private Action injectByScript(FaultKind kind, String vm, String node) {
        return new MachineFaults(shell)
                .inject(kind, vm, node)
                .orElseThrow(
                        () -> new LabException(kind.label() + " is not supported in containers"));
    }

    private Action onlyIfInState(String state, String container, Action undo) {
        return () -> {
            var output = docker.run("inspect", "--format", "{{.State." + state + "}}", container);
            if (output.strip().equals("true")) {
                undo.run();
            }
        };
    }
}
