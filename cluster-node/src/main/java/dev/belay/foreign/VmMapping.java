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
 * @param sourceDisks the source of each disk in {@code spec}, in the same order
 * @param summary short lines that say what the VM was and becomes
 * @param warnings sentences about what is left behind or may go wrong
 */
public record VmMapping(
        VmSpec spec, List<ForeignVm.Disk> sourceDisks, List<String> summary, List<String> warnings) {
    private static final int MAX_NAME_LENGTH = 40;

    public VmMapping {
        sourceDisks = List.copyOf(sourceDisks);
        summary = List.copyOf(summary);
        warnings = List.copyOf(warnings);
    }

    /** Maps the only VM of a description. See {@link #ofAll}. */
    public static VmMapping of(ForeignVm vm, ImportOptions options, Set<String> bridges) {
        return ofAll(List.of(vm), options, bridges).getFirst();
    }

    /**
     * Maps all VMs of a description, in their order.
     *
     * @param bridges the bridges that exist on the server
     * @throws ImportException if a VM exceeds a limit, or if flags are wrong or missing
     */
    public static List<VmMapping> ofAll(
            List<ForeignVm> vms, ImportOptions options, Set<String> bridges) {
        // No flag helps a VM that exceeds a limit, so the user hears of that first.
        vms.forEach(HardwareMapper::checkLimits);
        var networkMapper = new NetworkMapper(options.networks(), bridges);
        var usedNetworks =
                vms.stream()
                        .flatMap(vm -> vm.nics().stream())
                        .map(ForeignVm.Nic::network)
                        .distinct()
                        .toList();
        networkMapper.rejectUnknownSources(usedNetworks);
        var names = IntStream.range(0, vms.size()).mapToObj(i -> chooseName(vms, i, options)).toList();
        var problems = new ArrayList<String>();
        var missingFlags = new ArrayList<String>();
        if (names.stream().anyMatch(Optional::isEmpty)) {
            problems.add("The description gives no usable name.");
            missingFlags.add("--name NAME");
        }
        if (options.guestOs().isEmpty() && vms.stream().anyMatch(vm -> vm.guestOs().isEmpty())) {
            problems.add("The description does not say whether the guest runs Linux or Windows.");
            missingFlags.add("--system linux|windows");
        }
        var unmappedNetworks = usedNetworks.stream().filter(network -> networkMapper.targetFor(network).isEmpty()).toList();
        if (!unmappedNetworks.isEmpty()) {
            problems.add(networkMapper.describeUnmapped(unmappedNetworks));
            missingFlags.add(networkMapper.suggestFlags(unmappedNetworks));
        }
        if (!problems.isEmpty()) {
            throw new ImportException(String.join(" ", problems), "Add: " + String.join(" ", missingFlags));
        }
        var mappings = new ArrayList<VmMapping>();
        var usedNames = new HashSet<VmName>();
        for (int i = 0; i < vms.size(); i++) {
            var vm = vms.get(i);
            var name = names.get(i).orElseThrow();
            if (!usedNames.add(name)) {
                throw new ImportException(
                        "Two VMs would both be named '%s'.".formatted(name),
                        "Give them names that differ in their first %d characters, including any --name prefix."
                                .formatted(MAX_NAME_LENGTH));
            }
            var guestOs = options.guestOs().or(vm::guestOs).orElseThrow();
            var mapping = new HardwareMapper(vm, name, guestOs, networkMapper).map();
            // They come in their start order, and the nearest ones wait for the rest.
            var earlierVms =
                    IntStream.range(0, i)
                            .filter(j -> vms.get(j).startOrder() < vm.startOrder())
                            .mapToObj(j -> names.get(j).orElseThrow())
                            .toList();
            var dependencies =
                    earlierVms.subList(Math.max(0, earlierVms.size() - LabelReader.MAX_ENTRIES), earlierVms.size());
            mappings.add(
                    new VmMapping(
                            mapping.spec().withAfter(dependencies),
                            mapping.sourceDisks(),
                            mapping.summary(),
                            mapping.warnings()));
        }
        return List.copyOf(mappings);
    }

    private static Optional<VmName> chooseName(List<ForeignVm> vms, int index, ImportOptions options) {
        var sourceName = slugify(vms.get(index).name().orElse(""));
        if (options.name().isEmpty()) {
            return toVmName(sourceName);
        }
        var requestedName = options.name().get();
        var name = requestedName.matches("[a-z][a-z0-9-]{0,39}") ? requestedName : slugify(requestedName);
        if (name.isEmpty()) {
            throw new ImportException(
                    "--name %s is invalid.".formatted(DescriptionValues.quote(requestedName)),
                    "Use 1 to 40 characters (a-z, 0-9 or '-'), starting with a letter.");
        }
        return toVmName(
                vms.size() == 1
                        ? name
                        : slugify(name + "-" + DescriptionValues.firstNonEmpty(sourceName, String.valueOf(index + 1))));
    }

    /** Returns the valid name that is closest to a foreign one. */
    public static Optional<VmName> nameFor(String text) {
        return toVmName(slugify(text));
    }

    /** Keeps letters and digits, without accents, and joins the words with hyphens. */
    private static String slugify(String text) {
        return Normalizer.normalize(DescriptionValues.truncate(text, 200).replace("ß", "ss"), Normalizer.Form.NFD)
                .replaceAll("\\p{M}", "")
                .toLowerCase(Locale.ROOT)
                .replaceAll("[^a-z0-9]+", "-")
                .replaceAll("^-|-$", "");
    }

    private static Optional<VmName> toVmName(String slug) {
        if (slug.isEmpty()) {
            return Optional.empty();
        }
        var name = Character.isDigit(slug.charAt(0)) ? "vm-" + slug : slug;
        return Optional.of(
                new VmName(
                        name.length() <= MAX_NAME_LENGTH
                                ? name
                                : name.substring(0, MAX_NAME_LENGTH).replaceAll("-$", "")));
    }
}
