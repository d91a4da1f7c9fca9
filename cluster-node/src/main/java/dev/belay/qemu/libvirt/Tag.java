package dev.belay.qemu.libvirt;

import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import javax.xml.transform.OutputKeys;
import javax.xml.transform.TransformerException;
import javax.xml.transform.TransformerFactory;
import javax.xml.transform.dom.DOMSource;
import javax.xml.transform.stream.StreamResult;
import org.w3c.dom.Element;
import org.xml.sax.InputSource;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;

/** An editable XML element. Paths are element names separated by slashes. */
record Tag(Element element) {
    static Tag parse(String xml) {
        try {
            var factory = DocumentBuilderFactory.newDefaultInstance();
            factory.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
            factory.setAttribute("jdk.xml.maxElementDepth", "64");
            var parser = factory.newDocumentBuilder();
            parser.setErrorHandler(new DefaultHandler());
            return new Tag(
                    parser.parse(new InputSource(new StringReader(xml))).getDocumentElement());
        } catch (ParserConfigurationException | SAXException | IOException e) {
            throw new HypervisorException("Cannot read libvirt's XML: " + e.getMessage(), false);
        }
    }

    String name() {
        return element.getTagName();
    }

    List<Tag> children() {
        var children = new ArrayList<Tag>();
        for (var node = element.getFirstChild(); node != null; node = node.getNextSibling()) {
            if (node instanceof Element child) {
                children.add(new Tag(child));
            }
        }
        return children;
    }

    List<Tag> all(String path) {
        var found = Stream.of(this);
        for (var name : path.split("/", -1)) {
            found =
                    found.flatMap(tag -> tag.children().stream())
                            .filter(tag -> tag.name().equals(name));
        }
        return found.toList();
    }

    boolean has(String path) {
        return !all(path).isEmpty();
    }

    /** Like all getters here, returns an empty text for what is missing. */
    String get(String attribute) {
        return element.getAttribute(attribute);
    }

    String get(String path, String attribute) {
        return all(path).stream().findFirst().map(tag -> tag.get(attribute)).orElse("");
    }

    String text() {
        return element.getTextContent();
    }

    String text(String path) {
        return all(path).stream().findFirst().map(Tag::text).orElse("");
    }

    Tag set(String attribute, String value) {
        element.setAttribute(attribute, value);
        return this;
    }

    void setText(String text) {
        element.setTextContent(text);
    }

    Tag unset(String... attributes) {
        Stream.of(attributes).forEach(element::removeAttribute);
        return this;
    }

    Tag add(String name) {
        return new Tag(
                (Element) element.appendChild(element.getOwnerDocument().createElement(name)));
    }

    /** Returns the child of this name, and adds it if necessary. */
    Tag child(String name) {
        return all(name).stream().findFirst().orElseGet(() -> add(name));
    }

    Tag remove(String... paths) {
        for (var path : paths) {
            all(path).forEach(tag -> tag.element.getParentNode().removeChild(tag.element));
        }
        return this;
    }

    String xml() {
        try {
            var text = new StringWriter();
            var writer = TransformerFactory.newDefaultInstance().newTransformer();
            writer.setOutputProperty(OutputKeys.OMIT_XML_DECLARATION, "yes");
            writer.transform(new DOMSource(element), new StreamResult(text));
            return text.toString();
        } catch (TransformerException e) {
            throw new IllegalStateException("Cannot write XML", e);
        }
    }
}
