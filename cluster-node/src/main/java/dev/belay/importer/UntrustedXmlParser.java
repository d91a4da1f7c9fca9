package dev.belay.importer;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import javax.xml.XMLConstants;
import javax.xml.parsers.ParserConfigurationException;
import javax.xml.parsers.SAXParser;
import javax.xml.parsers.SAXParserFactory;
import org.xml.sax.Attributes;
import org.xml.sax.InputSource;
import org.xml.sax.SAXException;
import org.xml.sax.SAXParseException;
import org.xml.sax.helpers.DefaultHandler;

/**
 * Parses untrusted XML. Namespace prefixes are removed from all names, because hypervisors use
 * namespaces inconsistently.
 */
final class UntrustedXmlParser {
    private static final String DISALLOW_DOCTYPE_FEATURE =
            "http://apache.org/xml/features/disallow-doctype-decl";

    private UntrustedXmlParser() {}

    /** Returns the root element. */
    static ConfigNode parse(String text) {
        var treeBuilder = new TreeBuilder();
        try {
            createParser().parse(new InputSource(new StringReader(text)), treeBuilder);
        } catch (SAXException | IOException e) {
            var reason = String.valueOf(e.getMessage());
            // The parser's message is localized, so detect a DOCTYPE error by the feature URI that
            // it always contains.
            if (reason.contains(DISALLOW_DOCTYPE_FEATURE)) {
                throw new ImportException(
                        "The XML has a DOCTYPE, which is not allowed because its entities can read other files.",
                        "Remove the DOCTYPE and its entities, or export the VM again.");
            }
            var lineSuffix =
                    e instanceof SAXParseException parseError && parseError.getLineNumber() > 0
                            ? " at line " + parseError.getLineNumber()
                            : "";
            throw new ImportException(
                    "The XML is truncated or malformed%s (%s)."
                            .formatted(
                                    lineSuffix,
                                    DescriptionValues.toDisplayText(reason, 120)
                                            .replaceFirst("\\.$", "")),
                    DescriptionValues.REMEDY_EXPORT_AGAIN);
        }
        return treeBuilder.document.children().getFirst();
    }

    private static SAXParser createParser() {
        try {
            var factory = SAXParserFactory.newDefaultInstance();
            factory.setFeature(XMLConstants.FEATURE_SECURE_PROCESSING, true);
            factory.setFeature(DISALLOW_DOCTYPE_FEATURE, true);
            var parser = factory.newSAXParser();
            // The entity size limits also count escapes such as &lt;, so valid files could exceed
            // them. Disabling the limits is safe: only a DOCTYPE can define entities, and this
            // parser rejects any DOCTYPE.
            parser.setProperty("jdk.xml.maxGeneralEntitySizeLimit", "0");
            parser.setProperty("jdk.xml.totalEntitySizeLimit", "0");
            parser.setProperty("jdk.xml.elementAttributeLimit", "200");
            return parser;
        } catch (ParserConfigurationException | SAXException e) {
            throw new IllegalStateException("Cannot configure the XML parser", e);
        }
    }

    private static String stripPrefix(String name) {
        return name.substring(name.indexOf(':') + 1);
    }

    private static final class TreeBuilder extends DefaultHandler {
        private final ConfigNode document = new ConfigNode("");
        private final Deque<ConfigNode> openElements = new ArrayDeque<>();
        private final StringBuilder text = new StringBuilder();
        private int nodeCount;

        @Override
        public void startElement(
                String uri, String localName, String name, Attributes saxAttributes) {
            if (openElements.size() >= ConfigNode.MAX_DEPTH) {
                throw new ImportException(
                        "The XML is nested more than %d levels deep."
                                .formatted(ConfigNode.MAX_DEPTH),
                        DescriptionValues.REMEDY_FIX_DESCRIPTION);
            }
            nodeCount += 1 + saxAttributes.getLength();
            if (nodeCount > ConfigNode.MAX_NODES) {
                throw new ImportException(
                        "The XML has more than %d elements and attributes."
                                .formatted(ConfigNode.MAX_NODES),
                        "Export fewer VMs at a time.");
            }
            var node = new ConfigNode(stripPrefix(name), toAttributeMap(saxAttributes));
            (openElements.isEmpty() ? document : openElements.getLast()).addChild(node);
            openElements.addLast(node);
            text.setLength(0);
        }

        private static Map<String, String> toAttributeMap(Attributes saxAttributes) {
            if (saxAttributes.getLength() == 0) {
                return Map.of();
            }
            var attributes = new HashMap<String, String>();
            for (int i = 0; i < saxAttributes.getLength(); i++) {
                if (!saxAttributes.getQName(i).startsWith("xmlns")) {
                    var value =
                            DescriptionValues.truncate(
                                    saxAttributes.getValue(i).strip(), ConfigNode.MAX_VALUE_LENGTH);
                    attributes.putIfAbsent(stripPrefix(saxAttributes.getQName(i)), value);
                }
            }
            return Collections.unmodifiableMap(attributes);
        }

        @Override
        public void characters(char[] characters, int start, int length) {
            text.append(characters, start, length);
        }

        @Override
        public void endElement(String uri, String localName, String name) {
            openElements.removeLast().setText(text.toString());
            text.setLength(0);
        }
    }
}
