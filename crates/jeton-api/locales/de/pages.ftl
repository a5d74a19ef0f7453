### German: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day }. { $month } { $year }, { $time } { $zone }
month =
    { $number ->
        [1] Januar
        [2] Februar
        [3] März
        [4] April
        [5] Mai
        [6] Juni
        [7] Juli
        [8] August
        [9] September
        [10] Oktober
        [11] November
       *[12] Dezember
    }
in-span = in { $span }
span-ago = vor { $span }
under-a-minute = weniger als einer Minute
two-units = { $large } und { $small }
days =
    { $count ->
        [one] { $count } Tag
       *[other] { $count } Tagen
    }
hours =
    { $count ->
        [one] { $count } Stunde
       *[other] { $count } Stunden
    }
minutes =
    { $count ->
        [one] { $count } Minute
       *[other] { $count } Minuten
    }
seconds =
    { $count ->
        [one] { $count } Sekunde
       *[other] { $count } Sekunden
    }

## On all pages.

contact = Fragen? Kontakt: { $contact }
dont-share = Wer diesen Link hat, kann ihn verwenden. Geben Sie ihn nicht weiter.
nothing-used = Es wurde nichts verbraucht.

## The page of a link.

share-title = VPN-Profil für { $user }
share-lead = Mit dieser Datei verbindet OpenVPN Sie mit Ihrem Netzwerk.
in-app = <b>Öffnen Sie diese Seite zuerst in Ihrem Browser</b>, etwa Chrome oder Safari: Suchen Sie im Menü „Im Browser öffnen“. Diese App speichert die Datei womöglich nicht, und der Link wäre verbraucht.
sign-in = Anmeldung
kind-user-locked = Benutzergebundenes Profil
kind-autologin = Autologin-Profil
kind-server-locked = Servergebundenes Profil
asks-password = Mit Ihrem Passwort
asks-nothing = Kein Passwort nötig
asks-passphrase = Mit der Passphrase Ihres Schlüssels
asks-name = Name und Passwort
about-password = Sie gilt nur für diesen Benutzer und fragt beim Verbinden nach dem Passwort.
about-nothing = Sie gilt nur für diesen Benutzer und verbindet ohne Passwort. Behalten Sie sie also für sich.
about-passphrase = Sie gilt nur für diesen Benutzer und fragt beim Verbinden nach der Passphrase ihres Schlüssels.
about-name = Sie gilt für alle Benutzer dieses Servers und fragt beim Verbinden nach Benutzername und Passwort.
uses-left = Verbleibend
uses-unit =
    { $count ->
        [one] Import oder Download
       *[other] Importe oder Downloads
    }
unlimited = Unbegrenzt
until-it-expires = bis zum Ablauf
expires = Link läuft ab
profile-valid-until = Nach dem Import ist das Profil bis zum { $date } gültig.
works-from = Nutzbar aus
this-network-only = nur aus diesem Netzwerk
needs = Benötigt
others-reject = andere lehnen die Datei ab
or = oder
on-windows = unter Windows
except-on-windows = außer unter Windows
share-install = Installieren Sie { $app }, falls Sie die App noch nicht haben.
share-add = Fügen Sie Ihr Profil hinzu:
share-connect = Schalten Sie das VPN in der App ein.
import = In OpenVPN Connect importieren
download = Datei herunterladen
spends-last = Import oder Download verbraucht den Link, das Ansehen dieser Seite nicht.
spends-one = Jeder Import oder Download zählt als eine Nutzung, das Ansehen dieser Seite nicht.
spends-nothing = Das Ansehen dieser Seite verbraucht nichts.
rejected-option = Aktuelle VPN-Apps lehnen dieses Profil ab, weil es eine Option enthält, die sie nicht unterstützen. Informieren Sie Ihren Administrator, bevor Sie es herunterladen.
needs-tap = Dieses VPN verwendet TAP. Smartphones, Tablets und OpenVPN Connect unterstützen das nicht. Öffnen Sie diesen Link auf einem Computer mit OpenVPN 2.
no-network-manager = Unter Linux können die Netzwerkeinstellungen (NetworkManager) diese Datei nicht importieren. Verwenden Sie { $command }
from-url = Fragt Ihre VPN-App nach einer URL?
from-url-how = Fügen Sie diese Adresse bei „Von URL importieren“ ein. Senden Sie sie niemandem: Jeder Aufruf zählt als Nutzung.
from-url-name = OpenVPN GUI fragt auch nach einem Benutzernamen: Geben Sie einen beliebigen Namen ein.
scan-title = Für Ihr Smartphone
scan-code = QR-Code, der dieses Profil in OpenVPN Connect importiert
scan-how = Scannen Sie diesen Code mit der Kamera eines Geräts, auf dem OpenVPN Connect installiert ist.
page-in-client = Dieser Link ist eine Webseite, nicht das Profil. Öffnen Sie ihn im Browser: Dort finden Sie die Datei und die Adresse für den Import per URL.

## The page after the button.

download-title = Ihr VPN-Profil
download-heading = Ihr Profil wird heruntergeladen
download-lead = Es ist eine Datei, deren Name auf { $ending } endet. So geht es weiter:
android-install = Installieren Sie <a>OpenVPN Connect</a> aus Google Play.
android-open = Öffnen Sie die Datei aus Ihren Downloads. Wenn nichts passiert, öffnen Sie OpenVPN Connect und wählen Sie <b>Upload File</b>.
chromebook-open = Öffnen Sie die App, wählen Sie <b>Upload File</b> und dann die Datei in Ihren Downloads.
phone-add = Tippen Sie auf <b>Add</b> und dann auf den Schalter neben dem Profil.
ios-install = Installieren Sie <a>OpenVPN Connect</a> aus dem App Store.
ios-open = Öffnen Sie die Datei in <b>Dateien</b>, tippen Sie auf „Teilen“ und wählen Sie <b>OpenVPN</b>.
windows-install = Installieren Sie <a>OpenVPN Connect</a> oder den OpenVPN-Client.
windows-open = Importieren Sie die Datei per Doppelklick. Beim OpenVPN-Client klicken Sie mit der rechten Maustaste auf sein Symbol neben der Uhr und wählen <b>Importieren</b>.
desktop-connect = Wählen Sie <b>Verbinden</b> (Connect).
macos-install = Installieren Sie <a>OpenVPN Connect</a> oder { $app }.
macos-open = Importieren Sie die Datei per Doppelklick. Auf einem iPad öffnen Sie sie in <b>Dateien</b>, tippen auf „Teilen“ und wählen <b>OpenVPN</b>.
linux-settings = Öffnen Sie die Netzwerkeinstellungen und fügen Sie ein VPN <b>aus einer Datei</b> hinzu.
linux-command = Falls die Datei abgelehnt wird, oder ohne Desktop: { $command }
other-install = Installieren Sie <a>OpenVPN Connect</a> auf dem Gerät, das sich verbinden soll.
other-open = Öffnen Sie die Datei damit.
download-again = Wenn der Download nicht begonnen hat oder abgebrochen ist, <a>laden Sie die Datei erneut herunter</a>.
download-begun = Sie haben diesen Download gerade begonnen. Wenn die Datei nicht angekommen ist, laden Sie sie erneut herunter.
free-repeat = Wenn Sie diesen Download wiederholen, erhalten Sie dasselbe Profil, und es zählt nicht als weitere Nutzung. Diese Möglichkeit endet { $relative }.
download-once-more = Datei erneut herunterladen
download-for-another = Für ein weiteres Gerät herunterladen
has-private-key = Die Datei enthält Ihren privaten Schlüssel. Geben Sie sie nicht weiter.

## The page where a link is pasted.

paste-title = VPN-Profil importieren
paste-heading = Fügen Sie den Link ein, den Sie erhalten haben
paste-lead = Ihr VPN-Profil erhalten Sie über einen Link von Ihrem Administrator.
paste-wrong = Das ist kein solcher Link. Kopieren Sie ihn vollständig und versuchen Sie es erneut.
paste-label = Link
paste-continue = Weiter

## The pages of refusals: a title, and its text.

try-again = Erneut versuchen
valid-on = Er gilt ab dem { $date }, { $relative }.
expired-on = Er ist am { $date } abgelaufen, { $relative }.
not-found = Link nicht gefunden
not-found-text = Beim Kopieren ist vielleicht ein Teil des Links verloren gegangen. Öffnen Sie ihn erneut aus Ihrer Nachricht oder bitten Sie Ihren Administrator um einen neuen.
open-itself = Öffnen Sie den Link selbst
open-itself-text = Eine andere Website hat diese Anfrage ausgelöst, daher wurde sie abgelehnt. Wenn Sie das Profil möchten, öffnen Sie den Link aus Ihrer Nachricht.
whole-file = Laden Sie die ganze Datei herunter
whole-file-text = Das Profil wird nicht in Teilen geliefert. Löschen Sie die unvollständige Datei und laden Sie sie erneut herunter.
too-many = Zu viele Anfragen
too-many-text =
    { $count ->
        [one] Aus Ihrem Netzwerk kamen zu viele Anfragen. Warten Sie { $count } Sekunde und versuchen Sie es erneut.
       *[other] Aus Ihrem Netzwerk kamen zu viele Anfragen. Warten Sie { $count } Sekunden und versuchen Sie es erneut.
    }
bad-proxy = Server nicht richtig eingerichtet
bad-proxy-text = Entweder hat ein Proxy Ihre Adresse nicht weitergegeben, oder dieser Server hält Ihr Gerät für einen Proxy. Informieren Sie Ihren Administrator.
unreadable-address-text = Der Proxy hat Ihre Adresse in einer Form weitergegeben, die dieser Server nicht lesen kann. Informieren Sie Ihren Administrator.
taken-for-proxy-text = Dieser Server hält Ihre Adresse für die eines seiner eigenen Proxys. Informieren Sie Ihren Administrator.
bad-request = Anfrage abgelehnt
bad-request-text = Eine solche Anfrage kann dieser Server nicht beantworten. Öffnen Sie den Link aus Ihrer Nachricht.
incomplete = Anfrage unvollständig
incomplete-text = Die Verbindung war zu langsam oder ist abgebrochen.
no-page = Seite nicht gefunden
no-page-text = Diese Seite gibt es nicht. Öffnen Sie den Link aus Ihrer Nachricht.
not-yet = Dieser Link gilt noch nicht
not-yet-text = Öffnen Sie ihn dann erneut.
expired = Dieser Link ist abgelaufen
ask-for-new = Bitten Sie Ihren Administrator um einen neuen.
later = Versuchen Sie es später erneut
later-text = Die Uhr dieses Servers geht womöglich falsch, daher kann er nicht feststellen, ob der Link jetzt gilt. Wenn das anhält, informieren Sie Ihren Administrator.
network = Aus Ihrem Netzwerk nicht gültig
network-text = Dieser Link funktioniert nur aus bestimmten Netzwerken, etwa im Büro. Öffnen Sie ihn dort oder fragen Sie Ihren Administrator.
revoked = Dieser Link wurde widerrufen
invalid = Dieser Link gilt nicht mehr
before-ledger-text = Er wurde ausgestellt, bevor dieser Server begann, Nutzungen zu zählen. Bitten Sie Ihren Administrator um einen neuen.
not-permitted = Nicht erlaubt
not-permitted-text = Dieser Link führt zu einem Profil ohne Passwort (Autologin), das dieser Benutzer nicht haben darf. Fragen Sie Ihren Administrator.
no-profile = Profil nicht verfügbar
no-profile-text = Der Link ist gültig, aber sein Profil ist derzeit nicht verfügbar. Fragen Sie Ihren Administrator.
profile-revoked = Das Profil aus diesem Link wurde widerrufen
used-up = Dieser Link ist aufgebraucht
used-up-text = Das Profil wurde so oft heruntergeladen, wie der Link erlaubt. Bitten Sie Ihren Administrator um einen neuen Link. Falls Sie es nicht selbst heruntergeladen haben, sagen Sie ihm das.
expired-used-text = Das Profil wurde heruntergeladen, bevor der Link ablief. Falls Sie es nicht selbst heruntergeladen haben, sagen Sie das Ihrem Administrator.
revoked-used-text = Das Profil wurde heruntergeladen, bevor der Link widerrufen wurde. Falls Sie es nicht selbst heruntergeladen haben, sagen Sie das Ihrem Administrator.
file-still-works = Wenn Sie die Datei heruntergeladen haben, funktioniert sie weiterhin. Den Link brauchen Sie dann nicht mehr.
file-import = Wenn Sie die Datei heruntergeladen haben, importieren Sie sie so.
not-repeatable = Dieser Download lässt sich nicht wiederholen
not-repeatable-text = Der Link kann noch einmal verwendet werden. Fahren Sie fort, um das Profil erneut herunterzuladen.
repeat-ended = Die Möglichkeit, den Download zu wiederholen, ist abgelaufen.
repeat-revoked = Das Gerät zu diesem Download ist widerrufen.
shortly = Versuchen Sie es gleich noch einmal
shortly-text = Der Server kann im Moment keine Profile liefern.
unfinished-text = Der Server ist nicht rechtzeitig fertig geworden.

## The sheet.

sheet-title = VPN für { $user }
sheet-install = Installieren Sie <b>OpenVPN Connect</b> auf Ihrem Gerät.
sheet-scan = Scannen Sie den Code mit der Kamera des Geräts.
sheet-step-password = Verbinden Sie sich mit Ihrem Passwort.
sheet-step-none = Verbinden Sie sich. Es ist kein Passwort nötig, schützen Sie also das Gerät.
sheet-step-connect = Verbinden Sie sich.
sheet-step-name = Verbinden Sie sich mit Benutzername und Passwort.
valid-for = Gültig für
uses =
    { $count ->
        [one] einen Import oder Download
       *[other] { $count } Importe oder Downloads
    }
any-uses = beliebig viele Importe
sheet-code = QR-Code, der das Profil von { $user } importiert
sheet-type = Keine Kamera? Tippen Sie notfalls dies in den Browser des Geräts:
sheet-batch = Stapel { $batch }
