package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.Session;
import dev.belay.input.CheckedJson;
import java.io.BufferedReader;
import java.io.IOException;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code belay vm adopt} and {@code belay vm release}, which transfer control of a
 * libvirt VM to Belay and back.
 */
final class AdoptionCommands {
    private AdoptionCommands() {}

    @Command(
            name = "adopt",
            customSynopsis =
                    "belay vm adopt <domain> [--mirror] [--check] [--name <name>] [options]",
            description = {
                "Protect a libvirt VM (KVM or Xen) in place.",
                "Shut the VM down, and run this on its server as an admin. The VM keeps its virtual hardware and stays visible in virt-manager, but only Belay can start it. Without --mirror, its disks must be on shared storage. See docs/libvirt.md."
            },
            footer =
                    "%n--name=<name> sets the VM's name in Belay. Default: its libvirt name in lower case.")
    static final class Adopt extends VmSubcommand {
        @Parameters(paramLabel = "<domain>", description = "The VM's name in libvirt")
        private String domain = "";

        @Option(
                names = "--mirror",
                description =
                        "Copy the disks and replicate them to a second server, for protection level 'component'")
        private boolean mirror;

        @ArgGroup private DiskSelection diskSelection = new DiskSelection();

        @Option(names = "--check", description = "Only check whether the VM can be adopted")
        private boolean dryRun;

        @Override
        public Integer call() {
            var body =
                    ApiClient.MAPPER.createObjectNode().put("domain", domain).put("mirror", mirror);
            (diskSelection.useOriginalDisks
                            ? Optional.of("original")
                            : diskSelection.retainedDiskSet)
                    .ifPresent(choice -> body.put("disks", choice));
            consumeNameOption().ifPresent(name -> body.put("name", name));
            return run(session ->
                    awaitAndPrintResult(
                            session,
                            session.client()
                                    .openStream(
                                            "POST",
                                            "/adoptions?dryRun=" + dryRun,
                                            Optional.of(ApiClient.Content.json(body))),
                            domain));
        }
    }

    /** Selects the disks to use if Belay has managed this VM before. */
    static final class DiskSelection {
        @Option(
                names = "--with-old-disks",
                arity = "0..1",
                fallbackValue = "kept",
                paramLabel = "e<N>",
                description =
                        "Continue with the disks that Belay kept when this VM was deleted. If there are several sets, select one by its latest epoch")
        private Optional<String> retainedDiskSet = Optional.empty();

        @Option(
                names = "--with-original-disks",
                description =
                        "Use the files in the libvirt definition, even if Belay has newer disks")
        private boolean useOriginalDisks;
    }

    @Command(
            name = "release",
            description = {
                "Give an adopted VM back to libvirt.",
                "Stop the VM, and run this on the server where the VM should stay. Mirrored disks are written to new files, and the other servers remove the VM's definition."
            })
    static final class Release extends VmSubcommand {
        @Parameters(paramLabel = "<name>", description = "VM name")
        private String name = "";

        @Override
        public Integer call() {
            return run(session -> postAndPrintResult(session, name, "/release"));
        }
    }

    static void postAndPrintResult(Session session, String name, String pathSuffix)
            throws IOException, InterruptedException {
        awaitAndPrintResult(
                session, session.client().openStream("POST", ApiPaths.vm(name) + pathSuffix), name);
    }

    private static void awaitAndPrintResult(
            Session session, BufferedReader progressLines, String name) throws IOException {
        var result = session.followToCompletion(progressLines, name).toJson();
        session.println(
                session.isJsonOutput()
                        ? result
                        : CheckedJson.read(() -> ApiClient.MAPPER.readTree(result))
                                .path("message")
                                .asString(""));
    }
}
