package dev.belay.replica;

import dev.belay.model.Since;
import java.util.List;
import java.util.Map;

/**
 * The result of checking whether a server can run a VM.
 *
 * @param problems the conditions that prevent the VM from running, such as an unreadable image or a
 *     missing bridge
 * @param warnings the conditions that harm the VM but still let it run, each with a remedy
 * @param formats the detected file formats, keyed by disk name. A disk is omitted if its spec
 *     already states a format or if detection failed
 * @param isRunningOutsideBelay whether libvirt runs the VM there without Belay, which is also among
 *     the problems
 */
public record EligibilityReport(
        List<String> problems,
        List<String> warnings,
        Map<String, String> formats,
        @Since(5) boolean isRunningOutsideBelay) {
    public EligibilityReport(
            List<String> problems, List<String> warnings, Map<String, String> formats) {
        this(problems, warnings, formats, false);
    }
}
