package dev.belay.foreign;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.charset.Charset;
import java.util.List;
import java.util.regex.Pattern;

/** Recognizes the description of a VM by its content, and reads it. */
public final class Descriptions {
    public static final int MAX_BYTES = 4 * 1024 * 1024;

    private static final int MAX_LINES = 20_000;
    private static final Pattern ENCODING =
            Pattern.compile(
                    "(?im)^(?:<\\?xml[^>]{0,80}?\\s|\\.)encoding[ \\t]{0,9}=[ \\t]{0,9}[\"']([^\"'\\n]{1,40})");

    private Descriptions() {}

    /**
     * Returns at least one VM.
     *
     * @throws ImportException if the content is no description, or one that cannot be imported
     */
    public static List<ForeignVm> read(byte[] content) {
        if (content.length > MAX_BYTES) {
            throw new ImportException(
                    "The file is larger than %d MiB, so it is not a VM description."
                            .formatted(MAX_BYTES / Values.MIB),
                    "Specify the VM's description, or export fewer VMs at a time. For a disk alone, use belay image add.");
        }
        if (Vmcx.matches(content)) {
            return List.of(HyperV.read(Vmcx.parse(content)));
        }
        var charset = charset(content);
        var text = trimmed(new String(content, charset));
        if (text.stripLeading().startsWith("<")) {
            return xml(Xml.parse(text.stripLeading()));
        }
        // A disk image or an archive may contain lines that look like settings.
        if (text.indexOf('\0') < 0) {
            if (text.lines().skip(MAX_LINES).findAny().isPresent()) {
                throw unknown(
                        "The file has more than %d lines, too many for a VM description."
                                .formatted(MAX_LINES));
            }
            if (Vmx.matches(text)) {
                return List.of(Vmx.read(text, charset));
            }
            if (Proxmox.matches(text)) {
                return List.of(Proxmox.read(text));
            }
        }
        throw unknown(text.isBlank() ? "The file is empty." : "The file is not a VM description.");
    }

    private static List<ForeignVm> xml(Node root) {
        return switch (root.name()) {
            case "Envelope" -> Ovf.read(root);
            case "configuration" -> List.of(HyperV.read(root));
            case "domain" -> List.of(Libvirt.read(root));
            case "value" -> Xva.read(root);
            case "VirtualBox" ->
                    throw new ImportException(
                            "The file holds VirtualBox's own settings, which cannot be imported.",
                            "Export the VM as an OVA with VBoxManage export, and import that.");
            default ->
                    throw unknown(
                            "The XML is not a VM description: its root element is %s."
                                    .formatted(Values.quoted(root.name())));
        };
    }

    private static ImportException unknown(String cause) {
        return new ImportException(
                cause,
                "Specify an OVA, OVF, XVA, VMware .vmx, Hyper-V .vmcx or XML, Proxmox .conf or libvirt XML file.");
    }

    private static Charset charset(byte[] content) {
        var start = new String(content, 0, Math.min(content.length, 1024), ISO_8859_1);
        if (start.startsWith("\u00ff\u00fe") || start.startsWith("<\0")) {
            return UTF_16LE;
        }
        if (start.startsWith("\u00fe\u00ff") || start.startsWith("\0<")) {
            return UTF_16BE;
        }
        var declared = ENCODING.matcher(start);
        // A declaration of UTF-16 that is readable as ASCII is left over from a conversion.
        if (start.startsWith("\u00ef\u00bb\u00bf")
                || !declared.find()
                || Values.keyword(declared.group(1)).startsWith("utf")) {
            return UTF_8;
        }
        try {
            return Charset.forName(declared.group(1));
        } catch (IllegalArgumentException e) {
            throw new ImportException(
                    "The description uses the unsupported encoding %s."
                            .formatted(Values.quoted(declared.group(1))),
                    "Convert the file to UTF-8, and set its encoding to UTF-8.");
        }
    }

    /** Removes the byte order mark, and the zeros with which some exporters pad the file. */
    private static String trimmed(String text) {
        int start = text.startsWith("\ufeff") ? 1 : 0;
        int end = text.length();
        while (end > start && text.charAt(end - 1) == '\0') {
            end--;
        }
        return text.substring(start, end);
    }
}
