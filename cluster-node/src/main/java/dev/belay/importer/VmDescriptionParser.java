package dev.belay.importer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.charset.Charset;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Parses another hypervisor's VM description, such as an OVF or .vmx file. The format is detected
 * from the content.
 */
public final class VmDescriptionParser {
    public static final int MAX_BYTES = 4 * 1024 * 1024;

    private static final int MAX_LINES = 20_000;
    private static final Pattern ENCODING_DECLARATION =
            Pattern.compile(
                    "(?im)^(?:<\\?xml[^>]{0,80}?\\s|\\.)encoding[ \\t]{0,9}=[ \\t]{0,9}[\"']([^\"'\\n]{1,40})");

    private VmDescriptionParser() {}

    /**
     * Returns the described VMs. The list is never empty.
     *
     * @throws ImportException if the content is not a VM description or cannot be imported
     */
    public static List<ForeignVm> parse(byte[] content) {
        if (content.length > MAX_BYTES) {
            throw new ImportException(
                    "The file is larger than %d MiB, so it is not a VM description."
                            .formatted(MAX_BYTES / DescriptionValues.MIB),
                    "Specify the VM's description, or export fewer VMs at a time. To import only a disk, use belay image add.");
        }
        if (VmcxParser.isVmcx(content)) {
            return List.of(HyperVReader.read(VmcxParser.parse(content)));
        }
        var charset = detectCharset(content);
        var text = stripBomAndPadding(new String(content, charset));
        if (text.stripLeading().startsWith("<")) {
            return readXml(UntrustedXmlParser.parse(text.stripLeading()));
        }
        // Skip binary files, because a disk image or an archive may contain lines that look like
        // settings.
        if (text.indexOf('\0') < 0) {
            if (text.lines().skip(MAX_LINES).findAny().isPresent()) {
                throw unknownFormatError(
                        "The file has more than %d lines, too many for a VM description."
                                .formatted(MAX_LINES));
            }
            if (VmxReader.matches(text)) {
                return List.of(VmxReader.read(text, charset));
            }
            if (ProxmoxReader.matches(text)) {
                return List.of(ProxmoxReader.read(text));
            }
        }
        throw unknownFormatError(
                text.isBlank() ? "The file is empty." : "The file is not a VM description.");
    }

    private static List<ForeignVm> readXml(ConfigNode root) {
        return switch (root.name()) {
            case "Envelope" -> OvfReader.read(root);
            case "configuration" -> List.of(HyperVReader.read(root));
            case "domain" -> List.of(LibvirtDomainReader.read(root));
            case "value" -> XvaReader.read(root);
            case "VirtualBox" ->
                    throw new ImportException(
                            "The file holds VirtualBox's own settings, which cannot be imported.",
                            "Export the VM as an OVA with VBoxManage export, and import that.");
            default ->
                    throw unknownFormatError(
                            "The XML is not a VM description: its root element is %s."
                                    .formatted(DescriptionValues.quote(root.name())));
        };
    }

    private static ImportException unknownFormatError(String message) {
        return new ImportException(
                message,
                "Specify an OVA, OVF, XVA, VMware .vmx, Hyper-V .vmcx or XML, Proxmox .conf or libvirt XML file.");
    }

    private static Charset detectCharset(byte[] content) {
        var prefix = new String(content, 0, Math.min(content.length, 1024), ISO_8859_1);
        if (prefix.startsWith("\u00ff\u00fe") || prefix.startsWith("<\0")) {
            return UTF_16LE;
        }
        if (prefix.startsWith("\u00fe\u00ff") || prefix.startsWith("\0<")) {
            return UTF_16BE;
        }
        var declaration = ENCODING_DECLARATION.matcher(prefix);
        // A UTF-8 byte order mark overrides the declaration. A UTF-16 declaration is wrong, because
        // it was readable as ASCII.
        if (prefix.startsWith("\u00ef\u00bb\u00bf")
                || !declaration.find()
                || DescriptionValues.normalize(declaration.group(1)).startsWith("utf")) {
            return UTF_8;
        }
        try {
            return Charset.forName(declaration.group(1));
        } catch (IllegalArgumentException e) {
            throw new ImportException(
                    "The description uses the unsupported encoding %s."
                            .formatted(DescriptionValues.quote(declaration.group(1))),
                    "Convert the file to UTF-8, and set its encoding to UTF-8.");
        }
    }

    /** Removes the byte order mark, and the zeros with which some exporters pad the file. */
    private static String stripBomAndPadding(String text) {
        int start = text.startsWith("\ufeff") ? 1 : 0;
        int end = text.length();
        while (end > start && text.charAt(end - 1) == '\0') {
            end--;
        }
        return text.substring(start, end);
    }
}
