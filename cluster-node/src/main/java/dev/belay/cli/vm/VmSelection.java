package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.VmOrder;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The arguments that select the VMs for a command: a list of names, or {@code --all}. */
final class VmSelection {
    @Parameters(paramLabel = "<name>", arity = "0..*", description = "VM names")
    private List<String> names = List.of();

    @Option(
            names = "--all",
            description = "All VMs in the cluster, including any that were already stopped")
    private boolean allVms;

    boolean isSingleVm() {
        return !allVms && names.size() == 1;
    }

    interface RequestSender {
        Response send(String vm) throws InterruptedException;
    }

    interface ResponseHandler {
        void handle(String vm, Response response) throws InterruptedException;
    }

    /**
     * Sends the request for every VM before handling any response. A failed request does not affect
     * the other VMs; the last failure is thrown at the end.
     */
    void sendToEach(Session session, RequestSender sender, ResponseHandler handler)
            throws InterruptedException {
        Map<String, Response> responses = new LinkedHashMap<>();
        CliException lastFailure = null;
        var selectedVms = selectedVms(session);
        for (var vm : selectedVms) {
            try {
                responses.put(vm, sender.send(vm));
            } catch (CliException e) {
                if (selectedVms.size() == 1) {
                    throw e;
                }
                session.err().println(vm + ": " + e.getMessage());
                lastFailure = e;
            }
        }
        for (var entry : responses.entrySet()) {
            handler.handle(entry.getKey(), entry.getValue());
        }
        if (lastFailure != null) {
            throw lastFailure;
        }
    }

    private List<String> selectedVms(Session session) throws InterruptedException {
        if (allVms != names.isEmpty()) {
            throw new CliException("Specify either VM names or --all.", "See: belay vm list");
        }
        if (!allVms) {
            return names;
        }
        var vms = VmOrder.namesInStartOrder(session.client().get("/vms").body());
        if (vms.isEmpty()) {
            session.err().println("There are no VMs.");
        }
        return vms;
    }
}
