### Japanese: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $year }年{ $month }{ $day }日 { $time } { $zone }
month =
    { $number ->
        [1] 1月
        [2] 2月
        [3] 3月
        [4] 4月
        [5] 5月
        [6] 6月
        [7] 7月
        [8] 8月
        [9] 9月
        [10] 10月
        [11] 11月
       *[12] 12月
    }
in-span = { $span }後
span-ago = { $span }前
under-a-minute = 数秒
two-units = { $large }{ $small }
days = { $count }日
hours = { $count }時間
minutes = { $count }分
seconds = { $count }秒

## On all pages.

contact = お問い合わせ先：{ $contact }
dont-share = このリンクは、知っている人なら誰でも使えます。他の人に共有しないでください。
nothing-used = 使用回数は消費されていません。

## The page of a link.

share-title = { $user } さんの VPN プロファイル
share-lead = OpenVPN はこのファイルを使ってネットワークに接続します。
in-app = <b>まず Chrome や Safari などのブラウザでこのページを開いてください</b>。メニューの「ブラウザで開く」を選びます。このアプリではファイルを保存できず、リンクが使用済みになるおそれがあります。
sign-in = サインイン
kind-user-locked = ユーザー専用プロファイル
kind-autologin = 自動ログインプロファイル
kind-server-locked = サーバー共通プロファイル
asks-password = パスワードを使用
asks-nothing = パスワード不要
asks-passphrase = 鍵のパスフレーズを使用
asks-name = ユーザー名とパスワード
about-password = このユーザー専用で、接続時にパスワードを求められます。
about-nothing = このユーザー専用で、パスワードなしで接続できます。他の人に渡さないでください。
about-passphrase = このユーザー専用で、接続時に鍵のパスフレーズを求められます。
about-name = このサーバーのすべてのユーザーが使え、接続時にユーザー名とパスワードを求められます。
uses-left = 残り回数
uses-unit = インポートまたはダウンロード
unlimited = 無制限
until-it-expires = 有効期限まで
expires = リンクの有効期限
profile-valid-until = インポートしたプロファイルは { $date } まで有効です。
works-from = 利用可能な場所
this-network-only = このネットワークのみ
needs = 必要なアプリ
others-reject = 他のアプリでは読み込めません
or = または
on-windows = （Windows のみ）
except-on-windows = （Windows 以外）
share-install = { $app } をお持ちでない場合は、インストールします。
share-add = プロファイルを追加します。
share-connect = アプリで VPN をオンにします。
import = OpenVPN Connect にインポート
download = ファイルをダウンロード
spends-last = インポートまたはダウンロードすると、リンクは使用済みになります。このページを見るだけでは消費されません。
spends-one = インポートまたはダウンロードのたびに 1 回分を消費します。このページを見るだけでは消費されません。
spends-nothing = このページを見ても何も消費されません。
rejected-option = このプロファイルにはサポートされていないオプションが含まれているため、現在の VPN アプリでは使用できません。ダウンロードする前に管理者に連絡してください。
needs-tap = この VPN は TAP を使用するため、スマートフォン、タブレット、OpenVPN Connect では使えません。OpenVPN 2 がインストールされたパソコンでこのリンクを開いてください。
no-network-manager = Linux のネットワーク設定（NetworkManager）ではこのファイルをインポートできません。次を実行してください：{ $command }
from-url = VPN アプリで URL を求められた場合
from-url-how = このアドレスを「URL からインポート」に貼り付けてください。開くと 1 回分を消費するため、誰にも送らないでください。
from-url-name = OpenVPN GUI ではユーザー名も求められます。任意の名前を入力してください。
scan-title = スマートフォン用
scan-code = このプロファイルを OpenVPN Connect にインポートする QR コード
scan-how = OpenVPN Connect をインストールした端末のカメラで、このコードを読み取ってください。
page-in-client = このリンクはプロファイルではなくウェブページです。ブラウザで開くと、ファイルと URL インポート用のアドレスがあります。

## The page after the button.

download-title = VPN プロファイル
download-heading = プロファイルをダウンロードしています
download-lead = 名前が { $ending } で終わるファイルです。次の手順：
android-install = Google Play から <a>OpenVPN Connect</a> をインストールします。
android-open = ダウンロードしたファイルを開きます。何も起きない場合は、OpenVPN Connect を開いて <b>Upload File</b> を選びます。
chromebook-open = アプリを開いて <b>Upload File</b> を選び、ダウンロードしたファイルを選択します。
phone-add = <b>Add</b> をタップし、プロファイルの横のスイッチをタップします。
ios-install = App Store から <a>OpenVPN Connect</a> をインストールします。
ios-open = <b>ファイル</b>アプリでファイルを開き、共有ボタンをタップして <b>OpenVPN</b> を選びます。
windows-install = <a>OpenVPN Connect</a> または OpenVPN クライアントをインストールします。
windows-open = ファイルをダブルクリックしてインポートします。OpenVPN クライアントでは、時計の横のアイコンを右クリックして<b>インポート</b>を選びます。
desktop-connect = <b>接続</b>（Connect）を選びます。
macos-install = <a>OpenVPN Connect</a> または { $app } をインストールします。
macos-open = ファイルをダブルクリックしてインポートします。iPad では<b>ファイル</b>アプリで開き、共有ボタンをタップして <b>OpenVPN</b> を選びます。
linux-settings = ネットワーク設定を開き、<b>ファイルから</b> VPN を追加します。
linux-command = ファイルを読み込めない場合やデスクトップがない場合：{ $command }
other-install = 接続する端末に <a>OpenVPN Connect</a> をインストールします。
other-open = そのアプリでファイルを開きます。
download-again = ダウンロードが始まらない、または中断した場合は、<a>もう一度ダウンロード</a>してください。
download-begun = このダウンロードは先ほど開始されました。ファイルが届いていない場合は、もう一度ダウンロードしてください。
free-repeat = このダウンロードをやり直すと同じプロファイルが届き、使用回数は追加で消費されません。やり直しの受付は { $relative }に終了します。
download-once-more = ファイルをもう一度ダウンロード
download-for-another = 別の端末用にダウンロード
has-private-key = このファイルには秘密鍵が含まれています。他の人に共有しないでください。

## The page where a link is pasted.

paste-title = VPN プロファイルのインポート
paste-heading = 受け取ったリンクを貼り付けてください
paste-lead = VPN プロファイルは、管理者から届くリンクで受け取ります。
paste-wrong = そのリンクではないようです。全体をコピーして、もう一度お試しください。
paste-label = リンク
paste-continue = 続ける

## The pages of refusals: a title, and its text.

try-again = 再試行
valid-on = { $date }（{ $relative }）から有効になります。
expired-on = { $date }（{ $relative }）に期限が切れました。
not-found = リンクが見つかりません
not-found-text = コピーの際にリンクの一部が欠けた可能性があります。受け取ったメッセージから開き直すか、管理者に新しいリンクを依頼してください。
open-itself = リンクを直接開いてください
open-itself-text = 別のサイトからのリクエストのため、拒否されました。プロファイルが必要な場合は、受け取ったメッセージからリンクを開いてください。
whole-file = ファイル全体をダウンロードしてください
whole-file-text = プロファイルは分割して配信できません。不完全なファイルを削除して、もう一度ダウンロードしてください。
too-many = リクエストが多すぎます
too-many-text = お使いのネットワークからのリクエストが多すぎます。{ $count } 秒待ってから再試行してください。
bad-proxy = サーバーの設定に問題があります
bad-proxy-text = プロキシがお使いのアドレスを伝えていないか、このサーバーがお使いの端末をプロキシと誤認しています。管理者にお知らせください。
unreadable-address-text = プロキシがお使いのアドレスを、このサーバーが読み取れない形式で伝えています。管理者にお知らせください。
taken-for-proxy-text = このサーバーはお使いのアドレスを自身のプロキシのアドレスと誤認しています。管理者にお知らせください。
bad-request = リクエストは拒否されました
bad-request-text = このサーバーはこのリクエストに応答できません。受け取ったメッセージからリンクを開いてください。
incomplete = リクエストが不完全です
incomplete-text = 接続が遅すぎるか、切断されました。
no-page = ページが見つかりません
no-page-text = このページは存在しません。受け取ったメッセージからリンクを開いてください。
not-yet = このリンクはまだ有効ではありません
not-yet-text = その時刻以降にもう一度開いてください。
expired = このリンクは期限切れです
ask-for-new = 管理者に新しいリンクを依頼してください。
later = 後でもう一度お試しください
later-text = サーバーの時計がずれている可能性があり、リンクが現在有効か判断できません。続く場合は管理者にお知らせください。
network = このネットワークからは使えません
network-text = このリンクは、オフィスなど特定のネットワークからのみ使えます。そこで開くか、管理者にお問い合わせください。
revoked = このリンクは取り消されました
invalid = このリンクは無効になりました
before-ledger-text = このサーバーが使用回数を数え始める前に発行されたリンクです。管理者に新しいリンクを依頼してください。
not-permitted = 許可されていません
not-permitted-text = このリンクはパスワードなしで接続するプロファイル（自動ログイン）用ですが、このユーザーには許可されていません。管理者にお問い合わせください。
no-profile = プロファイルを利用できません
no-profile-text = リンクは有効ですが、現在プロファイルを利用できません。管理者にお問い合わせください。
profile-revoked = このリンクのプロファイルは取り消されました
used-up = このリンクは使用済みです
used-up-text = プロファイルは上限の回数までダウンロードされました。管理者に新しいリンクを依頼してください。心当たりがない場合は、その旨をお伝えください。
expired-used-text = プロファイルはリンクの期限が切れる前にダウンロードされました。心当たりがない場合は、管理者にお伝えください。
revoked-used-text = プロファイルはリンクが取り消される前にダウンロードされました。心当たりがない場合は、管理者にお伝えください。
file-still-works = ファイルをダウンロード済みであれば、そのまま使えます。リンクはもう必要ありません。
file-import = ファイルをダウンロード済みであれば、次の手順でインポートします。
not-repeatable = このダウンロードは繰り返せません
not-repeatable-text = リンクはもう一度使用できます。続行してプロファイルを改めてダウンロードしてください。
repeat-ended = ダウンロードのやり直しの受付は終了しました。
repeat-revoked = このダウンロードの端末は取り消されています。
shortly = しばらくしてからお試しください
shortly-text = 現在、サーバーはプロファイルを配信できません。
unfinished-text = サーバーの処理が時間内に終わりませんでした。

## The sheet.

sheet-title = { $user } さんの VPN
sheet-install = 端末に <b>OpenVPN Connect</b> をインストールします。
sheet-scan = 端末のカメラでコードを読み取ります。
sheet-step-password = パスワードを入力して接続します。
sheet-step-none = 接続します。パスワードは不要なので、端末を安全に管理してください。
sheet-step-connect = 接続します。
sheet-step-name = ユーザー名とパスワードを入力して接続します。
valid-for = 使用回数
uses = インポートまたはダウンロード { $count } 回
any-uses = 無制限
sheet-code = { $user } さんのプロファイルをインポートする QR コード
sheet-type = カメラがない場合は、端末のブラウザに次を入力してください：
sheet-batch = バッチ { $batch }
