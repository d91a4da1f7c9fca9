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
record XmlElement(Element element) {
    static XmlElement parse(String xml) {
        try {
            var factory = DocumentBuilderFactory.newDefaultInstance();
            factory.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
            factory.setAttribute("jdk.xml.maxElementDepth", "64");
            var parser = factory.newDocumentBuilder();
            parser.setErrorHandler(new DefaultHandler());
            return new XmlElement(
                    parser.parse(new InputSource(new StringReader(xml))).getDocumentElement());
        } catch (ParserConfigurationException | SAXException | IOException e) {
            throw new HypervisorException("Cannot read libvirt's XML: " + e.getMessage(), false);
        }
    }

    String name() {
        return element.getTagName();
    }

    List<XmlElement> children() {
        var children = new ArrayList<XmlElement>();
        for (var node = element.getFirstChild(); node != null; node = node.getNextSibling()) {
            if (node instanceof Element child) {
                children.add(new XmlElement(child));
            }
        }
        return children;
    }

    List<XmlElement> findAll(String path) {
        var matches = Stream.of(this);
        for (var name : path.split("/", -1)) {
            matches =
                    matches.flatMap(match -> match.children().stream())
                            .filter(match -> match.name().equals(name));
        }
        return matches.toList();
    }

    boolean has(String path) {
        return !findAll(path).isEmpty();
    }

    /** Like all getters of this class, returns an empty string for a missing value. */
    String attribute(String name) {
        return element.getAttribute(name);
    }

    String attribute(String path, String name) {
        return findAll(path).stream().findFirst().map(match -> match.attribute(name)).orElse("");
    }

    String text() {
        return element.getTextContent();
    }

    String text(String path) {
        return findAll(path).stream().findFirst().map(XmlElement::text).orElse("");
    }

    XmlElement setAttribute(String name, String value) {
        element.setAttribute(name, value);
        return this;
    }

    void setText(String text) {
        element.setTextContent(text);
    }

    XmlElement removeAttributes(String... names) {
        Stream.of(names).forEach(element::removeAttribute);
        return this;
    }

    XmlElement addChild(String name) {
        return new XmlElement(
                (Element) element.appendChild(element.getOwnerDocument().createElement(name)));
    }

    XmlElement getOrAddChild(String name) {
        return findAll(name).stream().findFirst().orElseGet(() -> addChild(name));
    }

    XmlElement removeAll(String... paths) {
        for (var path : paths) {
            findAll(path)
                    .forEach(match -> match.element.getParentNode().removeChild(match.element));
        }
        return this;
    }

    String toXml() {
        try {
            var text = new StringWriter();
            var transformer = TransformerFactory.newDefaultInstance().newTransformer();
            transformer.setOutputProperty(OutputKeys.OMIT_XML_DECLARATION, "yes");
            transformer.transform(new DOMSource(element), new StreamResult(text));
            return text.toString();
        } catch (TransformerException e) {
            throw new IllegalStateException("Cannot write XML", e);
        }
    }
}
