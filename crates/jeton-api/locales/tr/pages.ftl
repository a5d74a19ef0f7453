### Turkish: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } { $month } { $year } { $time } { $zone }
month =
    { $number ->
        [1] Ocak
        [2] Şubat
        [3] Mart
        [4] Nisan
        [5] Mayıs
        [6] Haziran
        [7] Temmuz
        [8] Ağustos
        [9] Eylül
        [10] Ekim
        [11] Kasım
       *[12] Aralık
    }
in-span = { $span } sonra
span-ago = { $span } önce
under-a-minute = birkaç saniye
two-units = { $large } { $small }
days = { $count } gün
hours = { $count } saat
minutes = { $count } dakika
seconds = { $count } saniye

## On all pages.

contact = Sorunuz mu var? İletişim: { $contact }
dont-share = Bu bağlantıya sahip olan herkes onu kullanabilir. Kimseyle paylaşmayın.
nothing-used = Hiçbir kullanım hakkı harcanmadı.

## The page of a link.

share-title = { $user } için VPN profili
share-lead = OpenVPN sizi ağınıza bağlamak için bu dosyayı kullanır.
in-app = <b>Bu sayfayı önce Chrome veya Safari gibi bir tarayıcıda açın</b>: menüde “Tarayıcıda aç” seçeneğini arayın. Bu uygulama dosyayı kaydetmeyebilir ve bağlantı tükenmiş olur.
sign-in = Giriş
kind-user-locked = Kullanıcıya bağlı profil
kind-autologin = Otomatik giriş profili
kind-server-locked = Sunucuya bağlı profil
asks-password = Parolanızla
asks-nothing = Parola gerekmez
asks-passphrase = Anahtarınızın parolasıyla
asks-name = Ad ve parola
about-password = Yalnızca bu kullanıcı içindir ve bağlanırken parola sorar.
about-nothing = Yalnızca bu kullanıcı içindir ve parolasız bağlanır; bu yüzden kimseye vermeyin.
about-passphrase = Yalnızca bu kullanıcı içindir ve bağlanırken anahtarının parolasını sorar.
about-name = Bu sunucunun tüm kullanıcıları için geçerlidir ve bağlanırken kullanıcı adı ile parola sorar.
uses-left = Kalan hak
uses-unit = içe aktarma veya indirme
unlimited = Sınırsız
until-it-expires = süresi dolana kadar
expires = Bağlantının bitişi
profile-valid-until = Profil, içe aktarıldıktan sonra { $date } tarihine kadar geçerlidir.
works-from = Geçerli ağ
this-network-only = yalnızca bu ağdan
needs = Gerekli
others-reject = diğerleri dosyayı reddeder
or = veya
on-windows = (Windows’ta)
except-on-windows = (Windows hariç)
share-install = Henüz yoksa { $app } uygulamasını yükleyin.
share-add = Profilinizi ekleyin:
share-connect = Uygulamada VPN’i açın.
import = OpenVPN Connect’e aktar
download = Dosyayı indir
spends-last = İçe aktarmak veya indirmek bağlantıyı tüketir. Bu sayfayı görüntülemek tüketmez.
spends-one = Her içe aktarma veya indirme bir hak harcar. Bu sayfayı görüntülemek harcamaz.
spends-nothing = Bu sayfayı görüntülemek hak harcamaz.
rejected-option = Güncel VPN uygulamaları, desteklemedikleri bir seçenek içerdiği için bu profili reddeder. İndirmeden önce yöneticinize bildirin.
needs-tap = Bu VPN, telefonların, tabletlerin ve OpenVPN Connect uygulamasının desteklemediği TAP modunu kullanır. Bu bağlantıyı OpenVPN 2 yüklü bir bilgisayarda açın.
no-network-manager = Linux’ta ağ ayarları (NetworkManager) bu dosyayı içe aktaramaz. Şunu kullanın: { $command }
from-url = VPN uygulamanız URL mi istiyor?
from-url-how = Bu adresi “URL’den içe aktar” alanına yapıştırın. Kimseye göndermeyin: açılması bir hak harcar.
from-url-name = OpenVPN GUI ayrıca bir kullanıcı adı ister: herhangi bir ad yazın.
scan-title = Telefonunuz için
scan-code = Bu profili OpenVPN Connect’e aktaran QR kodu
scan-how = Bu kodu OpenVPN Connect yüklü bir cihazın kamerasıyla tarayın.
page-in-client = Bu bağlantı profil değil, bir web sayfasıdır. Tarayıcıda açın: dosya ve URL’den içe aktarma adresi o sayfadadır.

## The page after the button.

download-title = VPN profiliniz
download-heading = Profiliniz indiriliyor
download-lead = Adı { $ending } ile biten bir dosyadır. Sonra:
android-install = Google Play’den <a>OpenVPN Connect</a> uygulamasını yükleyin.
android-open = Dosyayı indirilenlerden açın. Bir şey olmazsa OpenVPN Connect’i açıp <b>Upload File</b> seçeneğini seçin.
chromebook-open = Uygulamayı açın, <b>Upload File</b> seçeneğini ve ardından indirilenlerdeki dosyayı seçin.
phone-add = <b>Add</b> düğmesine, ardından profilin yanındaki anahtara dokunun.
ios-install = App Store’dan <a>OpenVPN Connect</a> uygulamasını yükleyin.
ios-open = Dosyayı <b>Dosyalar</b> uygulamasında açın, paylaş düğmesine dokunup <b>OpenVPN</b> seçeneğini seçin.
windows-install = <a>OpenVPN Connect</a> uygulamasını veya OpenVPN istemcisini yükleyin.
windows-open = İçe aktarmak için dosyaya çift tıklayın. OpenVPN istemcisinde saatin yanındaki simgeye sağ tıklayıp <b>İçe aktar</b> seçeneğini seçin.
desktop-connect = <b>Bağlan</b> (Connect) seçeneğini seçin.
macos-install = <a>OpenVPN Connect</a> veya { $app } uygulamasını yükleyin.
macos-open = İçe aktarmak için dosyaya çift tıklayın. iPad’de dosyayı <b>Dosyalar</b> uygulamasında açın, paylaş düğmesine dokunup <b>OpenVPN</b> seçeneğini seçin.
linux-settings = Ağ ayarlarını açın ve <b>dosyadan</b> bir VPN ekleyin.
linux-command = Dosya reddedilirse veya masaüstü yoksa: { $command }
other-install = Bağlanacak cihaza <a>OpenVPN Connect</a> uygulamasını yükleyin.
other-open = Dosyayı bu uygulamayla açın.
download-again = İndirme başlamadıysa veya kesildiyse <a>yeniden indirin</a>.
download-begun = Bu indirmeyi az önce başlattınız. Dosya gelmediyse yeniden indirin.
free-repeat = Bu indirmeyi yinelerseniz aynı profili alırsınız ve ek hak harcanmaz. Bu olanak { $relative } sona erer.
download-once-more = Dosyayı yeniden indir
download-for-another = Başka bir cihaz için indir
has-private-key = Dosya özel anahtarınızı içerir. Kimseyle paylaşmayın.

## The page where a link is pasted.

paste-title = VPN profilinizi içe aktarın
paste-heading = Aldığınız bağlantıyı yapıştırın
paste-lead = VPN profiliniz, yöneticinizin gönderdiği bir bağlantıyla gelir.
paste-wrong = Bu öyle bir bağlantı değil. Tamamını kopyalayıp yeniden deneyin.
paste-label = Bağlantı
paste-continue = Devam

## The pages of refusals: a title, and its text.

try-again = Yeniden dene
valid-on = Geçerlilik başlangıcı: { $date }, { $relative }.
expired-on = Süresinin dolduğu an: { $date }, { $relative }.
not-found = Bağlantı bulunamadı
not-found-text = Kopyalarken bağlantının bir kısmı kaybolmuş olabilir. Aldığınız iletiden yeniden açın veya yöneticinizden yenisini isteyin.
open-itself = Bağlantıyı doğrudan açın
open-itself-text = Bu isteği başka bir site başlattığı için istek reddedildi. Profili istiyorsanız bağlantıyı aldığınız iletiden açın.
whole-file = Dosyanın tamamını indirin
whole-file-text = Profil parçalar hâlinde verilmez. Eksik dosyayı silip yeniden indirin.
too-many = Çok fazla istek
too-many-text = Ağınızdan çok fazla istek geldi. { $count } saniye bekleyip yeniden deneyin.
bad-proxy = Sunucu doğru kurulmamış
bad-proxy-text = Ya bir vekil sunucu adresinizi iletmedi ya da bu sunucu cihazınızı vekil sunucu sanıyor. Yöneticinize bildirin.
unreadable-address-text = Vekil sunucu, adresinizi bu sunucunun okuyamadığı bir biçimde iletti. Yöneticinize bildirin.
taken-for-proxy-text = Bu sunucu, adresinizi kendi vekil sunucularından birinin adresi sanıyor. Yöneticinize bildirin.
bad-request = İstek reddedildi
bad-request-text = Bu sunucu böyle bir isteği yanıtlayamaz. Bağlantıyı aldığınız iletiden açın.
incomplete = İstek eksik
incomplete-text = Bağlantı çok yavaştı veya koptu.
no-page = Sayfa bulunamadı
no-page-text = Böyle bir sayfa yok. Bağlantıyı aldığınız iletiden açın.
not-yet = Bu bağlantı henüz geçerli değil
not-yet-text = O zaman yeniden açın.
expired = Bu bağlantının süresi doldu
ask-for-new = Yöneticinizden yenisini isteyin.
later = Daha sonra yeniden deneyin
later-text = Bu sunucunun saati yanlış olabilir; bu yüzden bağlantının şu an geçerli olup olmadığı bilinemiyor. Sürerse yöneticinize bildirin.
network = Ağınızdan geçerli değil
network-text = Bu bağlantı yalnızca ofis ağı gibi belirli ağlardan çalışır. Orada açın veya yöneticinize danışın.
revoked = Bu bağlantı iptal edildi
invalid = Bu bağlantı artık geçerli değil
before-ledger-text = Bu sunucu kullanımları saymaya başlamadan önce verilmiş. Yöneticinizden yenisini isteyin.
not-permitted = İzin verilmiyor
not-permitted-text = Bu bağlantı parolasız bağlanan (otomatik giriş) bir profil içindir ve bu kullanıcının buna izni yoktur. Yöneticinize danışın.
no-profile = Profil kullanılamıyor
no-profile-text = Bağlantı geçerli, ancak profili şu anda kullanılamıyor. Yöneticinize danışın.
profile-revoked = Bu bağlantıdan indirilen profil iptal edildi
used-up = Bu bağlantı tükendi
used-up-text = Profil, bağlantının izin verdiği kadar indirildi. Yöneticinizden yeni bir bağlantı isteyin. Siz indirmediyseniz bunu ona bildirin.
expired-used-text = Profil, bağlantının süresi dolmadan önce indirildi. Siz indirmediyseniz yöneticinize bildirin.
revoked-used-text = Profil, bağlantı iptal edilmeden önce indirildi. Siz indirmediyseniz yöneticinize bildirin.
file-still-works = Dosyayı indirdiyseniz hâlâ çalışır. Bağlantıya yeniden ihtiyacınız yok.
file-import = Dosyayı indirdiyseniz şu şekilde içe aktarabilirsiniz.
not-repeatable = Bu indirme yinelenemez
not-repeatable-text = Bağlantı yeniden kullanılabilir. Profili bir kez daha indirmek için devam edin.
repeat-ended = İndirmeyi yineleme olanağı sona erdi.
repeat-revoked = Bu indirmeye ait cihaz iptal edildi.
shortly = Birazdan yeniden deneyin
shortly-text = Sunucu şu anda profil veremiyor.
unfinished-text = Sunucu işlemi zamanında bitiremedi.

## The sheet.

sheet-title = { $user } için VPN
sheet-install = Cihazınıza <b>OpenVPN Connect</b> uygulamasını yükleyin.
sheet-scan = Kodu cihazın kamerasıyla tarayın.
sheet-step-password = Parolanızla bağlanın.
sheet-step-none = Bağlanın. Parola gerekmez; bu yüzden cihazı güvende tutun.
sheet-step-connect = Bağlanın.
sheet-step-name = Kullanıcı adınız ve parolanızla bağlanın.
valid-for = Kullanım hakkı
uses = { $count } içe aktarma veya indirme
any-uses = sınırsız içe aktarma
sheet-code = { $user } profilini içe aktaran QR kodu
sheet-type = Kamera yok mu? Son çare olarak bunu cihazın tarayıcısına yazın:
sheet-batch = parti { $batch }
