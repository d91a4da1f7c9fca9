package dev.belay.foreign;

import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.spec.LabelReader;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * A foreign VM as Belay will run it.
 *
 * @param spec has neither images nor internal disks, and a disk of unknown size has size 0
 * @param disks the source of each disk in {@code spec}, in the same order
 * @param summary short lines that say what the VM was and becomes
 * @param warnings sentences about what is left behind or may go wrong
 */
public record Mapping(
        VmSpec spec, List<ForeignVm.Disk> disks, List<String> summary, List<String> warnings) {
    private static final int MAX_NAME = 40;

    public Mapping {
        disks = List.copyOf(disks);
        summary = List.copyOf(summary);
        warnings = List.copyOf(warnings);
    }

    /** Maps the only VM of a description. See {@link #ofAll}. */
    public static Mapping of(ForeignVm vm, ImportOptions options, Set<String> bridges) {
        return ofAll(List.of(vm), options, bridges).getFirst();
    }

    /**
     * Maps all VMs of a description, in their order.
     *
     * @param bridges the bridges that exist on the server
     * @throws ImportException if a VM exceeds a limit, or if flags are wrong or missing
     */
    public static List<Mapping> ofAll(
            List<ForeignVm> vms, ImportOptions options, Set<String> bridges) {
        // No flag helps a VM that exceeds a limit, so the user hears of that first.
        vms.forEach(Mapper::checkLimits);
        var networks = new Networks(options.networks(), bridges);
        var used =
                vms.stream()
                        .flatMap(vm -> vm.nics().stream())
                        .map(ForeignVm.Nic::network)
                        .distinct()
                        .toList();
        networks.checkSources(used);
        var names = IntStream.range(0, vms.size()).mapToObj(k -> name(vms, k, options)).toList();
        var causes = new ArrayList<String>();
        var flags = new ArrayList<String>();
        if (names.stream().anyMatch(Optional::isEmpty)) {
            causes.add("The description gives no usable name.");
            flags.add("--name NAME");
        }
        if (options.system().isEmpty() && vms.stream().anyMatch(vm -> vm.system().isEmpty())) {
            causes.add("The description does not say whether the guest runs Linux or Windows.");
            flags.add("--system linux|windows");
        }
        var unknown = used.stream().filter(network -> networks.target(network).isEmpty()).toList();
        if (!unknown.isEmpty()) {
            causes.add(networks.cause(unknown));
            flags.add(networks.flags(unknown));
        }
        if (!causes.isEmpty()) {
            throw new ImportException(String.join(" ", causes), "Add: " + String.join(" ", flags));
        }
        var mappings = new ArrayList<Mapping>();
        var taken = new HashSet<VmName>();
        for (int k = 0; k < vms.size(); k++) {
            var vm = vms.get(k);
            var name = names.get(k).orElseThrow();
            if (!taken.add(name)) {
                throw new ImportException(
                        "Two VMs would both be named '%s'.".formatted(name),
                        "Give them names that differ in their first %d characters, including any --name prefix."
                                .formatted(MAX_NAME));
            }
            var system = options.system().or(vm::system).orElseThrow();
            var own = new Mapper(vm, name, system, networks).mapping();
            // They come in their start order, and the nearest ones wait for the rest.
            var earlier =
                    IntStream.range(0, k)
                            .filter(other -> vms.get(other).startOrder() < vm.startOrder())
                            .mapToObj(other -> names.get(other).orElseThrow())
                            .toList();
            var after =
                    earlier.subList(Math.max(0, earlier.size() - LabelReader.MOST), earlier.size());
            mappings.add(
                    new Mapping(
                            own.spec().withAfter(after),
                            own.disks(),
                            own.summary(),
                            own.warnings()));
        }
        return List.copyOf(mappings);
    }

    private static Optional<VmName> name(List<ForeignVm> vms, int index, ImportOptions options) {
        var own = plain(vms.get(index).name().orElse(""));
        if (options.name().isEmpty()) {
            return valid(own);
        }
        var given = options.name().get();
        var name = given.matches("[a-z][a-z0-9-]{0,39}") ? given : plain(given);
        if (name.isEmpty()) {
            throw new ImportException(
                    "--name %s is invalid.".formatted(Values.quoted(given)),
                    "Use 1 to 40 characters (a-z, 0-9 or '-'), starting with a letter.");
        }
        return valid(
                vms.size() == 1
                        ? name
                        : plain(name + "-" + Values.first(own, String.valueOf(index + 1))));
    }

    /** Returns the valid name that is closest to a foreign one. */
    public static Optional<VmName> nameFor(String text) {
        return valid(plain(text));
    }

    /** Keeps letters and digits, without accents, and joins the words with hyphens. */
    private static String plain(String text) {
        return Normalizer.normalize(Values.cut(text, 200).replace("ß", "ss"), Normalizer.Form.NFD)
                .replaceAll("\\p{M}", "")
                .toLowerCase(Locale.ROOT)
                .replaceAll("[^a-z0-9]+", "-")
                .replaceAll("^-|-$", "");
    }

    private static Optional<VmName> valid(String plain) {
        if (plain.isEmpty()) {
            return Optional.empty();
        }
        var name = Character.isDigit(plain.charAt(0)) ? "vm-" + plain : plain;
        return Optional.of(
                new VmName(
                        name.length() <= MAX_NAME
                                ? name
                                : name.substring(0, MAX_NAME).replaceAll("-$", "")));
    }
}
