package dev.belay.foreign;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayDeque;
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

/** Parses untrusted XML. Names lose their prefixes, because exporters disagree on namespaces. */
final class Xml {
    private static final String NO_DOCTYPE = "http://apache.org/xml/features/disallow-doctype-decl";

    private Xml() {}

    /** Returns the root element. */
    static Node parse(String text) {
        var tree = new Tree();
        try {
            parser().parse(new InputSource(new StringReader(text)), tree);
        } catch (SAXException | IOException e) {
            var why = String.valueOf(e.getMessage());
            // The parser's message names the feature in every language.
            if (why.contains(NO_DOCTYPE)) {
                throw new ImportException(
                        "The XML has a DOCTYPE, which is not allowed because its entities can read other files.",
                        "Remove the DOCTYPE and its entities, or export the VM again.");
            }
            var line =
                    e instanceof SAXParseException at && at.getLineNumber() > 0
                            ? " at line " + at.getLineNumber()
                            : "";
            throw new ImportException(
                    "The XML is truncated or malformed%s (%s)."
                            .formatted(line, Values.shown(why, 120).replaceFirst("\\.$", "")),
                    Values.EXPORT_AGAIN);
        }
        return tree.document.children().getFirst();
    }

    private static SAXParser parser() {
        try {
            var factory = SAXParserFactory.newDefaultInstance();
            factory.setFeature(XMLConstants.FEATURE_SECURE_PROCESSING, true);
            factory.setFeature(NO_DOCTYPE, true);
            var parser = factory.newSAXParser();
            // These limits also count escapes such as &lt;, the only entities without a DOCTYPE.
            parser.setProperty("jdk.xml.maxGeneralEntitySizeLimit", "0");
            parser.setProperty("jdk.xml.totalEntitySizeLimit", "0");
            parser.setProperty("jdk.xml.elementAttributeLimit", "200");
            return parser;
        } catch (ParserConfigurationException | SAXException e) {
            throw new IllegalStateException("Cannot configure the XML parser", e);
        }
    }

    private static String local(String name) {
        return name.substring(name.indexOf(':') + 1);
    }

    private static final class Tree extends DefaultHandler {
        private final Node document = new Node("");
        private final Deque<Node> open = new ArrayDeque<>();
        private final StringBuilder text = new StringBuilder();
        private int count;

        @Override
        public void startElement(String uri, String localName, String name, Attributes given) {
            if (open.size() >= Node.MAX_DEPTH) {
                throw new ImportException(
                        "The XML is nested more than %d levels deep.".formatted(Node.MAX_DEPTH),
                        Values.CORRECT_IT);
            }
            count += 1 + given.getLength();
            if (count > Node.MAX_NODES) {
                throw new ImportException(
                        "The XML has more than %d elements and attributes."
                                .formatted(Node.MAX_NODES),
                        "Export fewer VMs at a time.");
            }
            var node = new Node(local(name), attributes(given));
            (open.isEmpty() ? document : open.getLast()).add(node);
            open.addLast(node);
            text.setLength(0);
        }

        private static Map<String, String> attributes(Attributes given) {
            if (given.getLength() == 0) {
                return Map.of();
            }
            var attributes = new HashMap<String, String>();
            for (int k = 0; k < given.getLength(); k++) {
                if (!given.getQName(k).startsWith("xmlns")) {
                    var value = Values.cut(given.getValue(k).strip(), Node.MAX_VALUE);
                    attributes.putIfAbsent(local(given.getQName(k)), value);
                }
            }
            return attributes;
        }

        @Override
        public void characters(char[] characters, int start, int length) {
            text.append(characters, start, length);
        }

        @Override
        public void endElement(String uri, String localName, String name) {
            open.removeLast().setText(text.toString());
            text.setLength(0);
        }
    }
}
