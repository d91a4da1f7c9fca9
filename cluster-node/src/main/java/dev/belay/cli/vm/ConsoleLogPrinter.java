package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.TextResponse;
import dev.belay.cli.common.Session;

/** Prints a VM's serial console output for {@code belay vm logs}. */
final class ConsoleLogPrinter {
    private ConsoleLogPrinter() {}

    static void print(Session session, String vm, TextResponse consoleLog)
            throws InterruptedException {
        if (session.isJsonOutput()) {
            var json = ApiClient.MAPPER.createObjectNode().put("name", vm);
            json.put("server", consoleLog.server().orElse(null));
            session.out().println(json.put("text", consoleLog.text()));
        } else if (consoleLog.text().isEmpty()) {
            session.err().println(explainEmptyLog(session, vm));
        } else {
            session.out().print(consoleLog.text());
        }
        session.err().flush();
        session.out().flush();
    }

    private static String explainEmptyLog(Session session, String vm) throws InterruptedException {
        var vmJson = session.client().getIfExists("/vms/" + vm).map(ApiClient.Response::body);
        var kernelCommandLine =
                vmJson.map(body -> body.path("commandLine").asString("")).orElse("");
        return kernelCommandLine.contains("console=ttyS0")
                ? "VM '%1$s' has no serial console output yet. To check whether it is running: belay vm show %1$s"
                        .formatted(vm)
                : "No server has serial console output for VM '%s'. Enable the serial console in the guest. On Linux, add console=ttyS0 to the kernel command line."
                        .formatted(vm);
    }
}
